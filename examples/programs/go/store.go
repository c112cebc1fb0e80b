// A client of the key-value services.

package main

import (
	"encoding/json"
	"log"

	"example/node/protocol"
)

// store reads and changes values of one type in a service. A missing key has the zero value.
type store[Value any] struct {
	node    *protocol.Node
	service string
}

// read returns a value, and its text for a later `cas`.
func (s store[Value]) read(key string) (value Value, text json.RawMessage, err error) {
	var reply struct{ Value json.RawMessage }
	if err = s.node.Call(s.service, "read", body{"key": key}, &reply); err == nil {
		err = json.Unmarshal(reply.Value, &value)
	} else if err == protocol.NoSuchKey {
		err = nil
	}
	return value, reply.Value, err
}

func (s store[Value]) write(key string, value Value) error {
	return s.node.Call(s.service, "write", body{"key": key, "value": value}, nil)
}

// update changes a value atomically. It calls `change` again whenever another writer was faster.
func (s store[Value]) update(key string, change func(Value) Value) error {
	for {
		value, text, err := s.read(key)
		if err != nil {
			return err
		}
		swap := body{"key": key, "from": text, "to": change(value), "create_if_not_exists": true}
		if err := s.node.Call(s.service, "cas", swap, nil); err != protocol.OtherValue {
			return err
		}
		log.Printf("%s has changed since it was read; trying again", key)
	}
}
