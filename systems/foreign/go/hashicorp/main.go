// A node of the workload `lin-kv` on hashicorp/raft. Every request, also a read, goes through the leader's log.
package main

// This file owns the arguments, the start of the library, and the requests of clients.

import (
	"errors"
	"flag"
	"math/rand"
	"time"

	"../shim"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

var (
	election       = flag.Duration("election", 500*time.Millisecond, "HeartbeatTimeout, ElectionTimeout and the lease")
	rpcTimeout     = flag.Duration("rpc-timeout", time.Second, "how long the transport waits for a reply")
	threshold      = flag.Uint64("snapshot-every", 32, "SnapshotThreshold")
	snapshotCheck  = flag.Duration("snapshot-check", 100*time.Millisecond, "SnapshotInterval")
	trailing       = flag.Uint64("trailing", 2, "TrailingLogs")
	fastHeartbeats = flag.Bool("fast-heartbeats", false, "handle heartbeats aside, as NetworkTransport does")
	transferEvery  = flag.Duration("transfer-every", 0, "the mean time until a leader hands over to a random node")
	restoresMax    = flag.Int("fail-at-restore", 0, "fail if the same snapshot is installed this often in a row")
	logLevel       = flag.String("log", "warn", "the level of the library's log")
)

func main() {
	flag.Parse()
	shim.Start()
	network := &transport{requests: make(chan raft.RPC)}
	node := start(network)
	if *transferEvery > 0 {
		go transferAtRandom(node)
	}
	for message := range shim.Inbox {
		switch message.Body.Type {
		case "read", "write", "cas":
			go serve(node, message)
		case "forward":
			go serveForwarded(node, shim.Decode[shim.Message](message.Body.RPC))
		default:
			go network.serve(message)
		}
	}
}

func start(network *transport) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(shim.Self)
	config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = *election, *election, *election
	config.CommitTimeout = *election / 2
	config.SnapshotInterval, config.SnapshotThreshold, config.TrailingLogs = *snapshotCheck, *threshold, *trailing
	config.Logger = hclog.New(&hclog.LoggerOptions{Level: hclog.LevelFromString(*logLevel), TimeFormat: "05.000"})

	// BootstrapCluster makes two writes, and a crash between them would leave a node without a configuration. So
	// each boot repeats them in memory, and the journal holds only what came later.
	var members raft.Configuration
	for _, name := range shim.Nodes {
		server := raft.Server{ID: raft.ServerID(name), Address: raft.ServerAddress(name)}
		members.Servers = append(members.Servers, server)
	}
	logs := newStore()
	shim.Check(raft.BootstrapCluster(config, logs, logs, raft.NewDiscardSnapshotStore(), network, members))
	logs.recover()
	snapshots, err := raft.NewFileSnapshotStoreWithLogger("/", 2, config.Logger)
	shim.Check(err)

	node, err := raft.NewRaft(config, &machine{state: shim.NewMachine()}, logs, logs, snapshots, network)
	shim.Check(err)
	// A filter runs at the very change, where a channel would tell of it later.
	node.RegisterObserver(raft.NewObserver(nil, false, func(seen *raft.Observation) bool {
		if role, isRole := seen.Data.(raft.RaftState); isRole {
			reportRole(role)
		}
		return false
	}))
	return node
}

// serve answers a client, or passes its request on to the leader.
func serve(node *raft.Raft, request shim.Message) {
	err := propose(node, request)
	switch {
	case err == nil:
	case errors.Is(err, raft.ErrNotLeader) && node.Leader() != "":
		shim.Send(string(node.Leader()), shim.Body{Type: "forward", RPC: shim.Encode(request)})
	case errors.Is(err, raft.ErrNotLeader):
		shim.Refuse(request, shim.Unavailable, err)
	default:
		shim.Refuse(request, shim.Unknown, err)
	}
}

// serveForwarded never promises that a request has had no effect, as another copy of it may have had one.
func serveForwarded(node *raft.Raft, request shim.Message) {
	if err := propose(node, request); err != nil {
		shim.Refuse(request, shim.Unknown, err)
	}
}

// propose answers the client if the request gets through the log.
func propose(node *raft.Raft, request shim.Message) error {
	future := node.Apply(shim.Encode(request), 0)
	if err := future.Error(); err != nil {
		return err
	}
	if reply := future.Response().(*shim.Body); reply != nil {
		shim.Reply(request, *reply)
	}
	return nil
}

func transferAtRandom(node *raft.Raft) {
	for {
		time.Sleep(time.Duration(rand.Int63n(2 * int64(*transferEvery))))
		if to := shim.Nodes[rand.Intn(len(shim.Nodes))]; to != shim.Self && node.State() == raft.Leader {
			shim.Report("event", shim.Fields{"name": "transfer", "to": to})
			if err := node.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to)).Error(); err != nil {
				shim.Report("event", shim.Fields{"name": "transfer-failed", "why": err.Error()})
			}
		}
	}
}
