package shim

// This file owns the replicated state machine of the workload `lin-kv`.

import (
	"bytes"
	"encoding/json"
	"hash/crc32"
)

// Machine is a key-value store. A command is a client's Message in JSON, and a snapshot is the Machine in JSON.
type Machine struct {
	Index  uint64                     // The last entry that was applied.
	Sum    uint32                     // A checksum of all commands so far.
	Values map[string]json.RawMessage // By the JSON of the key.
	Latest map[string]int             // The greatest `msg_id` of each client.
}

// NewMachine returns an empty machine.
func NewMachine() Machine {
	return Machine{Values: map[string]json.RawMessage{}, Latest: map[string]int{}}
}

// Apply executes the command of an entry, and returns the request in it and the reply. If there is no command, or its
// client is not waiting for it any more, the reply is nil.
func (m *Machine) Apply(index uint64, command []byte) (Message, *Body) {
	m.Index, m.Sum = index, crc32.Update(m.Sum, crc32.IEEETable, command)
	if len(command) == 0 {
		return Message{}, nil
	}
	request := Decode[Message](command)
	// The network may have repeated or delayed the request on its way from a follower to the leader.
	if latest, isKnown := m.Latest[request.Src]; isKnown && request.Body.ID <= latest {
		return request, nil
	}
	m.Latest[request.Src] = request.Body.ID
	reply := m.Execute(request.Body)
	return request, &reply
}

// Execute carries out a `read`, `write` or `cas`, and returns the reply.
func (m *Machine) Execute(request Body) Body {
	key, reply := string(request.Key), Body{Type: request.Type + "_ok"}
	value, exists := m.Values[key]
	switch {
	case request.Type == "write":
		m.Values[key] = request.Value
	case !exists:
		return Body{Type: "error", Code: noSuchKey}
	case request.Type == "read":
		reply.Value = value
	case !bytes.Equal(value, request.From):
		return Body{Type: "error", Code: otherValue}
	default:
		m.Values[key] = request.To
	}
	return reply
}
