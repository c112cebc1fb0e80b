package main

// This file owns the library's Storage: its MemoryStorage, and a journal of every change to that.

import (
	"../shim"
	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

// change is a record of the journal. All that one Ready stores is in one, so a crash keeps all of it or nothing.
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
	hard, _, err := s.MemoryStorage.InitialState()
	return hard, s.members, err
}

func (s *store) latest() raftpb.Snapshot {
	snapshot, err := s.Snapshot()
	shim.Check(err)
	return snapshot
}

func (s *store) save(ready raft.Ready, mustSync bool) {
	c := change{Entries: ready.Entries}
	if !raft.IsEmptySnap(ready.Snapshot) {
		c.Installed = &ready.Snapshot
	}
	if !raft.IsEmptyHardState(ready.HardState) {
		c.Hard = &ready.HardState
	}
	if c.Installed != nil || c.Hard != nil || len(c.Entries) > 0 {
		s.journal.Append(c)
		s.apply(c)
	}
	if mustSync {
		s.journal.Sync()
	}
}

// compact needs no sync: if the record is lost, the entries are still in the journal.
func (s *store) compact(index uint64, state []byte) {
	c := change{Taken: index, State: state}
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
