package main

// This file owns the library's LogStore and StableStore. They behave like its usual ones on BoltDB: each call is
// atomic and durable, writers wait for each other, and readers see a write only when it is durable.

import (
	"errors"
	"strconv"
	"sync"

	"../shim"
	"github.com/hashicorp/raft"
)

const termKey = "CurrentTerm"

// change is a record of the journal.
type change struct {
	Logs   []*raft.Log `json:",omitempty"`
	Delete *[2]uint64  `json:",omitempty"` // The first and the last index.
	Key    string      `json:",omitempty"`
	Value  []byte      `json:",omitempty"`
}

// store reads without a lock, because Go for WASI never preempts.
type store struct {
	writer  sync.Mutex
	journal *shim.Journal[change] // Nil during the bootstrap.
	logs    map[uint64]*raft.Log
	values  map[string][]byte
}

func newStore() *store {
	return &store{logs: map[uint64]*raft.Log{}, values: map[string][]byte{}}
}

func (s *store) recover() {
	s.journal = shim.OpenJournal(s.apply)
	term, err := s.GetUint64([]byte(termKey))
	shim.Check(err)
	shim.Report("recovered", shim.Fields{"term": term})
}

func (s *store) write(c change) error {
	s.writer.Lock()
	defer s.writer.Unlock()
	if s.journal != nil {
		s.journal.Append(c)
		s.journal.SyncAside()
	}
	s.apply(c)
	return nil
}

func (s *store) apply(c change) {
	for _, entry := range c.Logs {
		s.logs[entry.Index] = entry
	}
	if c.Delete != nil {
		for index := c.Delete[0]; index <= c.Delete[1]; index++ {
			delete(s.logs, index)
		}
	}
	if c.Key != "" {
		s.values[c.Key] = c.Value
	}
}

// FirstIndex looks at every entry, as does LastIndex: the library leaves holes in the log.
func (s *store) FirstIndex() (first uint64, _ error) {
	for index := range s.logs {
		if first == 0 || index < first {
			first = index
		}
	}
	return first, nil
}

func (s *store) LastIndex() (last uint64, _ error) {
	for index := range s.logs {
		last = max(last, index)
	}
	return last, nil
}

func (s *store) GetLog(index uint64, into *raft.Log) error {
	entry, exists := s.logs[index]
	if !exists {
		return raft.ErrLogNotFound
	}
	*into = *entry
	return nil
}

func (s *store) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

func (s *store) StoreLogs(entries []*raft.Log) error {
	err := s.write(change{Logs: entries})
	if s.journal != nil {
		first, last := entries[0], entries[len(entries)-1]
		shim.Report("event", shim.Fields{"name": "store", "from": first.Index, "to": last.Index, "term": last.Term})
	}
	return err
}

func (s *store) DeleteRange(first, last uint64) error {
	err := s.write(change{Delete: &[2]uint64{first, last}})
	shim.Report("event", shim.Fields{"name": "delete", "from": first, "to": last})
	return err
}

func (s *store) Set(key, value []byte) error { return s.write(change{Key: string(key), Value: value}) }

func (s *store) Get(key []byte) ([]byte, error) {
	value, exists := s.values[string(key)]
	if !exists {
		// The library knows this error by its text.
		return nil, errors.New("not found")
	}
	return value, nil
}

func (s *store) SetUint64(key []byte, value uint64) error {
	err := s.Set(key, strconv.AppendUint(nil, value, 10))
	// The library takes up a term as soon as this returns.
	if string(key) == termKey && s.journal != nil {
		reportTerm(value)
	}
	return err
}

func (s *store) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	return strconv.ParseUint(string(value), 10, 64)
}
