// Package shim is what the shims of both libraries share: messages, a journal on disk, and the state machine.
package shim

// This file owns standard input and output: messages, calls that wait for a reply, and reports to Squall.

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand"
	"os"
	"sync"
	"time"
)

// The protocol's error codes.
const (
	Unavailable = 11 // The request has had no effect, and never will.
	Unknown     = 13 // It may have had one.
	noSuchKey   = 20
	otherValue  = 22
)

// Message is one line of input or output.
type Message struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body Body   `json:"body"`
}

// Body has the fields of all types of message.
type Body struct {
	Type    string          `json:"type"`
	ID      int             `json:"msg_id,omitempty"`
	ReplyTo int             `json:"in_reply_to,omitempty"`
	Node    string          `json:"node_id,omitempty"`
	Nodes   []string        `json:"node_ids,omitempty"`
	Key     json.RawMessage `json:"key,omitempty"`
	Value   json.RawMessage `json:"value,omitempty"`
	From    json.RawMessage `json:"from,omitempty"`
	To      json.RawMessage `json:"to,omitempty"`
	Code    int             `json:"code,omitempty"`
	Text    string          `json:"text,omitempty"`
	File    string          `json:"file,omitempty"`
	RPC     json.RawMessage `json:"rpc,omitempty"` // A message of the library.
	Data    []byte          `json:"data,omitempty"`
}

// Fields are the fields of a report.
type Fields map[string]any

var (
	// Self is this node's name, and Nodes are the names of all. Start sets them.
	Self  string
	Nodes []string
	// Inbox gets every message that is not a reply.
	Inbox = make(chan Message, 4096)

	calls = struct {
		sync.Mutex
		last    int
		waiting map[int]chan Body
	}{
		// A late reply to a call from before a restart must not pass for the reply to a new one.
		last:    rand.Intn(1e9),
		waiting: map[int]chan Body{},
	}
)

// Start answers `init`, and goes on reading in the background.
func Start() {
	input := bufio.NewReader(os.Stdin)
	read := func() Message {
		line, err := input.ReadBytes('\n')
		Check(err)
		return Decode[Message](line)
	}
	first := read()
	Self, Nodes = first.Body.Node, first.Body.Nodes
	Reply(first, Body{Type: "init_ok"})
	go func() {
		for {
			deliver(read())
		}
	}()
}

// deliver never waits, since whoever empties the inbox may itself be waiting for a reply.
func deliver(message Message) {
	if message.Body.ReplyTo == 0 {
		offer(Inbox, message)
		return
	}
	calls.Lock()
	defer calls.Unlock()
	offer(calls.waiting[message.Body.ReplyTo], message.Body)
}

// offer drops the value if the channel is full or nil.
func offer[T any](channel chan T, value T) {
	select {
	case channel <- value:
	default:
	}
}

// Send writes a message.
func Send(to string, body any) {
	_, err := fmt.Printf(`{"src":"%s","dest":"%s","body":%s}`+"\n", Self, to, Encode(body))
	Check(err)
}

// Reply answers a request.
func Reply(request Message, body Body) {
	body.ReplyTo = request.Body.ID
	Send(request.Src, body)
}

// Refuse answers a request with an error.
func Refuse(request Message, code int, why error) {
	Reply(request, Body{Type: "error", Code: code, Text: why.Error()})
}

// Call sends a request, and blocks this goroutine until the reply or the timeout, which may be nil.
func Call(to string, request Body, timeout <-chan time.Time) (Body, error) {
	done := make(chan Body, 1)
	calls.Lock()
	calls.last++
	request.ID = calls.last
	calls.waiting[request.ID] = done
	calls.Unlock()
	defer func() {
		calls.Lock()
		defer calls.Unlock()
		delete(calls.waiting, request.ID)
	}()
	Send(to, request)
	select {
	case reply := <-done:
		if reply.Type == "error" {
			return reply, errors.New(reply.Text)
		}
		return reply, nil
	case <-timeout:
		return Body{}, errors.New("timeout")
	}
}

// Report tells Squall what the node does.
func Report(kind string, fields Fields) {
	fields["type"] = kind
	Send("squall", fields)
}

// Encode returns the JSON of a value.
func Encode(value any) []byte {
	text, err := json.Marshal(value)
	Check(err)
	return text
}

// Decode returns the value of some JSON.
func Decode[T any](text []byte) (value T) {
	Check(json.Unmarshal(text, &value))
	return value
}

// Check ends the program on an error. After an error of the disk Squall restarts it; otherwise the run fails.
func Check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
