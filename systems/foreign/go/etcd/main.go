// A node of the workload `lin-kv` on etcd's raft. Any node takes requests: the library forwards writes to the leader,
// and confirms reads by ReadIndex.
package main

// This file owns the arguments, and the loop that gives the library its input and carries out each Ready.

import (
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand"
	"os"
	"slices"
	"time"

	"../shim"
	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

var (
	tick          = flag.Duration("tick", 100*time.Millisecond, "the heartbeat interval; an election takes five")
	threshold     = flag.Uint64("snapshot-every", 32, "the entries between two snapshots")
	trailing      = flag.Uint64("trailing", 2, "the entries that stay in the log before a snapshot")
	preVote       = flag.Bool("pre-vote", true, "PreVote")
	checkQuorum   = flag.Bool("check-quorum", true, "CheckQuorum")
	logReads      = flag.Bool("log-reads", false, "send reads through the log, without ReadIndex")
	transferEvery = flag.Int("transfer-every", 0, "the mean ticks until a leader hands over to a random node")
	isLogged      = flag.Bool("log", false, "write the library's log")
)

type server struct {
	raft    *raft.RawNode
	store   *store
	machine shim.Machine
	clients clients
	reports reports
}

func main() {
	flag.Parse()
	shim.Start()
	s, ticks := start(), time.Tick(*tick)
	for {
		// Each input gets a Ready of its own, so that the reports skip no step.
		for s.raft.HasReady() {
			s.process(s.raft.Ready())
		}
		select {
		case <-ticks:
			s.raft.Tick()
			if *transferEvery > 0 && rand.Intn(*transferEvery) == 0 && s.raft.BasicStatus().Lead == toID(shim.Self) {
				s.raft.TransferLeader(toID(shim.Nodes[rand.Intn(len(shim.Nodes))]))
			}
		case message := <-shim.Inbox:
			s.receive(message)
		}
	}
}

func start() *server {
	s := &server{store: openStore(), machine: shim.NewMachine(), clients: clients{}}
	if snapshot := s.store.latest(); !raft.IsEmptySnap(snapshot) {
		s.machine = shim.Decode[shim.Machine](snapshot.Data)
	}
	output := io.Discard
	if *isLogged {
		output = os.Stderr
	}
	var err error
	s.raft, err = raft.NewRawNode(&raft.Config{
		ID: toID(shim.Self), Storage: s.store, Applied: s.machine.Index,
		HeartbeatTick: 1, ElectionTick: 5, PreVote: *preVote, CheckQuorum: *checkQuorum,
		MaxSizePerMsg: 1024, MaxInflightMsgs: 16,
		Logger: &raft.DefaultLogger{Logger: log.New(output, "", 0)},
	})
	shim.Check(err)
	s.reports.recovered(s.store, s.raft.BasicStatus())
	return s
}

func (s *server) receive(message shim.Message) {
	if message.Body.Data == nil {
		s.clients.accept(s.raft, message)
		return
	}
	var m raftpb.Message
	shim.Check(m.Unmarshal(message.Body.Data))
	// A forwarded proposal is dropped if there is no leader. Its client will time out.
	if err := s.raft.Step(m); err != raft.ErrProposalDropped {
		shim.Check(err)
	}
}

// process follows the order of the library's documentation: store, send, apply, advance.
func (s *server) process(ready raft.Ready) {
	status := s.raft.BasicStatus()
	s.reports.changed(ready, status)
	// MustSync does not count a snapshot, though the messages acknowledge it.
	hasSnapshot := !raft.IsEmptySnap(ready.Snapshot)
	if ready.MustSync || hasSnapshot {
		s.store.save(ready)
		s.reports.synced()
	}
	s.reports.committed(status.Commit)
	s.store.saveCommit(status.Commit)
	for _, m := range ready.Messages {
		send(m)
	}
	if hasSnapshot {
		s.machine = shim.Decode[shim.Machine](ready.Snapshot.Data)
	}
	for _, entry := range ready.CommittedEntries {
		request, reply := s.machine.Apply(entry.Index, entry.Data)
		s.reports.applied(entry, s.machine.Sum)
		if reply != nil {
			s.clients.answer(request, *reply)
		}
	}
	s.clients.serveReads(ready.ReadStates, &s.machine)
	s.raft.Advance(ready)
	for _, m := range ready.Messages {
		// If the snapshot gets lost, the follower rejects the next probe and is sent another.
		if m.Type == raftpb.MsgSnap {
			s.raft.ReportSnapshot(m.To, raft.SnapshotFinish)
		}
	}
	if s.machine.Index >= s.store.latest().Metadata.Index+*threshold {
		s.store.compact(s.machine.Index, shim.Encode(s.machine))
	}
}

// send writes a message in the library's own encoding. Its type and text are for the reader of a story.
func send(m raftpb.Message) {
	data, err := m.Marshal()
	shim.Check(err)
	text := fmt.Sprintf("term %d index %d", m.Term, m.Index)
	if m.Type == raftpb.MsgReadIndex || m.Type == raftpb.MsgReadIndexResp {
		m.Context = m.Entries[0].Data
	}
	if len(m.Context) > 0 {
		text += " for " + string(m.Context)
	}
	shim.Send(toName(m.To), shim.Body{Type: m.Type.String(), Text: text, Data: data})
}

// The library's IDs begin at 1, and 0 is nobody.
func toID(name string) uint64 { return uint64(slices.Index(shim.Nodes, name) + 1) }

func toName(id uint64) string {
	if id == raft.None {
		return ""
	}
	return shim.Nodes[id-1]
}
