package main

// This file owns the library's FSM, and the reports of decisions, roles and terms.

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"../shim"
	"github.com/hashicorp/raft"
)

type machine struct {
	state    shim.Machine
	restores int // How often in a row it has been restored to this state.
}

func (m *machine) Apply(entry *raft.Log) any {
	_, reply := m.state.Apply(entry.Index, entry.Data)
	value := []any{json.RawMessage(entry.Data), m.state.Sum}
	shim.Report("decide", shim.Fields{"index": entry.Index, "value": value})
	return reply
}

func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	shim.Report("event", shim.Fields{"name": "take-snapshot", "index": m.state.Index})
	return snapshot(shim.Encode(m.state)), nil
}

func (m *machine) Restore(source io.ReadCloser) error {
	content, err := io.ReadAll(source)
	if err != nil {
		return err
	}
	before := m.state.Index
	if m.state = shim.Decode[shim.Machine](content); m.state.Index != before {
		m.restores = 0
	}
	shim.Report("event", shim.Fields{"name": "restore-snapshot", "index": m.state.Index})
	shim.Report("decide", shim.Fields{"index": m.state.Index})
	if m.restores++; m.restores == *restoresMax {
		text := fmt.Sprintf("installed the snapshot of index %d %d times in a row", m.state.Index, m.restores)
		shim.Report("fail", shim.Fields{"text": text})
	}
	return nil
}

type snapshot []byte

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return err
	}
	return sink.Close()
}

func (snapshot) Release() {}

// The role and the term, which the library changes one at a time. Go for WASI never preempts, so they need no lock.
var (
	role = raft.Follower
	term uint64
)

func reportRole(now raft.RaftState) {
	role = now
	shim.Report("role", shim.Fields{"role": strings.ToLower(role.String()), "term": term})
}

func reportTerm(now uint64) {
	term = now
	reportRole(role)
}
