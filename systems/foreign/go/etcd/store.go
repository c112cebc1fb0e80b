package main

// This file owns the library's Storage: its MemoryStorage, and a journal of every change to that.

import (
	"../shim"
	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

// change is a record of the journal. A crash keeps all of it or nothing.
type change struct {
	Installed *raftpb.Snapshot  `json:",omitempty"`
	Entries   []raftpb.Entry    `json:",omitempty"`
	Hard      *raftpb.HardState `json:",omitempty"`
	Taken     uint64            `json:",omitempty"` // The index of the node's own snapshot, whose content is State.
	State     []byte            `json:",omitempty"`
}

type store struct {
	*raft.MemoryStorage
	journal *shim.Journal[change]
	members raftpb.ConfState
}

func openStore() *store {
	s := &store{MemoryStorage: raft.NewMemoryStorage()}
	for _, name := range shim.Nodes {
		s.members.Voters = append(s.members.Voters, toID(name))
	}
	s.journal = shim.OpenJournal(s.apply)
	return s
}

// InitialState names the members, which never change, so that the log needs no entries for them.
func (s *store) InitialState() (raftpb.HardState, raftpb.ConfState, error) {
	return s.hard(), s.members, nil
}

func (s *store) hard() raftpb.HardState {
	hard, _, err := s.MemoryStorage.InitialState()
	shim.Check(err)
	return hard
}

func (s *store) latest() raftpb.Snapshot {
	snapshot, err := s.Snapshot()
	shim.Check(err)
	return snapshot
}

// save makes all of a Ready durable but its commit index. That is stored after its report, or a crash between the two
// would bring the node back with a commit that Squall has never heard of.
func (s *store) save(ready raft.Ready) {
	c := change{Entries: ready.Entries}
	if !raft.IsEmptySnap(ready.Snapshot) {
		c.Installed = &ready.Snapshot
	}
	if !raft.IsEmptyHardState(ready.HardState) {
		c.Hard = &ready.HardState
		c.Hard.Commit = max(s.hard().Commit, ready.Snapshot.Metadata.Index)
	}
	s.write(c)
	s.journal.Sync()
}

// saveCommit needs no sync, as the library's MustSync says.
func (s *store) saveCommit(commit uint64) {
	if hard := s.hard(); hard.Commit != commit {
		hard.Commit = commit
		s.write(change{Hard: &hard})
	}
}

// compact needs no sync: if the record is lost, the entries are still in the journal.
func (s *store) compact(index uint64, state []byte) {
	s.write(change{Taken: index, State: state})
}

func (s *store) write(c change) {
	s.journal.Append(c)
	s.apply(c)
}

func (s *store) apply(c change) {
	if c.Installed != nil {
		shim.Check(s.ApplySnapshot(*c.Installed))
	}
	shim.Check(s.Append(c.Entries))
	if c.Hard != nil {
		shim.Check(s.SetHardState(*c.Hard))
	}
	if c.Taken != 0 {
		_, err := s.CreateSnapshot(c.Taken, &s.members, c.State)
		shim.Check(err)
		if err := s.Compact(c.Taken - min(c.Taken, *trailing)); err != raft.ErrCompacted {
			shim.Check(err)
		}
	}
}
