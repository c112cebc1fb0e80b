package main

// This file owns the reports from which Squall checks the properties of the log.

import (
	"hash/crc32"
	"math"

	"../shim"
	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

var roles = map[raft.StateType]string{
	raft.StateFollower:     "follower",
	raft.StatePreCandidate: "pre-candidate",
	raft.StateCandidate:    "candidate",
	raft.StateLeader:       "leader",
}

// reports remembers what Squall has been told.
type reports struct {
	role               raft.StateType
	term, vote, commit uint64
	syncs              uint64 // How many are complete.
}

type mark struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Data  uint32 `json:"data"`
}

func toMarks(entries []raftpb.Entry) (marks []mark) {
	for _, entry := range entries {
		marks = append(marks, mark{entry.Index, entry.Term, crc32.ChecksumIEEE(entry.Data)})
	}
	return marks
}

func (r *reports) recovered(s *store, status raft.BasicStatus) {
	snapshot := s.latest().Metadata
	last, err := s.LastIndex()
	shim.Check(err)
	var entries []raftpb.Entry
	if last > snapshot.Index {
		entries, err = s.Entries(snapshot.Index+1, last+1, math.MaxUint64)
		shim.Check(err)
	}
	r.term, r.vote, r.commit = status.Term, status.Vote, snapshot.Index
	shim.Report("recovered", shim.Fields{
		"term": r.term, "vote": toName(r.vote),
		"snapshot": mark{Index: snapshot.Index, Term: snapshot.Term}, "entries": toMarks(entries),
	})
	r.committed(status.Commit)
}

// changed reports what a Ready changes in memory. The next sync makes it durable.
func (r *reports) changed(ready raft.Ready, status raft.BasicStatus) {
	next := r.syncs + 1
	if status.RaftState != r.role || status.Term != r.term || status.Vote != r.vote {
		r.role, r.term, r.vote = status.RaftState, status.Term, status.Vote
		shim.Report("role", shim.Fields{"role": roles[r.role], "term": r.term, "vote": toName(r.vote), "sync": next})
	}
	if last := ready.Snapshot.Metadata; last.Index != 0 {
		shim.Report("install", shim.Fields{"index": last.Index, "term": last.Term, "sync": next})
	}
	if len(ready.Entries) > 0 {
		shim.Report("append", shim.Fields{"entries": toMarks(ready.Entries), "sync": next})
	}
}

func (r *reports) synced() {
	r.syncs++
	shim.Report("synced", shim.Fields{"sync": r.syncs})
}

func (r *reports) committed(index uint64) {
	if index != r.commit {
		r.commit = index
		shim.Report("commit", shim.Fields{"index": index})
	}
}

func (*reports) applied(entry raftpb.Entry, state uint32) {
	data := crc32.ChecksumIEEE(entry.Data)
	shim.Report("apply", shim.Fields{"index": entry.Index, "term": entry.Term, "data": data, "state": state})
}
