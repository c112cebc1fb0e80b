// Package protocol speaks Maelstrom's protocol on the standard streams: messages, replies, and calls with a timeout.
// It knows nothing of Squall.
package protocol

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"
)

// Body holds the fields of a message to send.
type Body map[string]any

// Error is the code of an error reply.
type Error int

// The outcome of a request is unknown after Timeout and Crash. After the others it has had no effect.
const (
	Timeout      Error = 0
	NotSupported Error = 10
	Unavailable  Error = 11
	Crash        Error = 13
	NoSuchKey    Error = 20
	OtherValue   Error = 22
)

func (e Error) Error() string { return fmt.Sprintf("error %d", int(e)) }

const callTimeout = time.Second

// message is a line of input, with the fields that all bodies share.
type message struct {
	Src  string
	Body struct {
		Type      string
		ID        int `json:"msg_id"`
		InReplyTo int `json:"in_reply_to"`
		Code      Error
	}
	line []byte
}

func (m message) decode(body any) error {
	return json.Unmarshal(m.line, &struct{ Body any }{body})
}

// Node is one member of a cluster.
type Node struct {
	ID    string
	Index int      // its place among all nodes
	Peers []string // the other nodes

	input    *bufio.Reader
	handlers map[string]func(message) (Body, error)
	mutex    sync.Mutex // guards the standard output and the fields below
	lastID   int
	calls    map[int]chan message
}

// Join waits for `init` and answers it. Later messages wait for Serve.
func Join() *Node {
	n := &Node{
		input:    bufio.NewReader(os.Stdin),
		handlers: map[string]func(message) (Body, error){},
		calls:    map[int]chan message{},
		// A reply to a call from before a crash must not fit a call after it.
		lastID: rand.IntN(1 << 30),
	}
	var cluster struct {
		Own string   `json:"node_id"`
		All []string `json:"node_ids"`
	}
	first := n.receive()
	if err := first.decode(&cluster); err != nil || first.Body.Type != "init" {
		log.Fatalf("expected init, but got %s", first.line)
	}
	n.ID, n.Index = cluster.Own, slices.Index(cluster.All, cluster.Own)
	n.Peers = slices.Delete(cluster.All, n.Index, n.Index+1)
	n.send(first.Src, Body{"type": "init_ok", "in_reply_to": first.Body.ID}, nil)
	return n
}

// Handle answers each request of a type with what `handle` returns. Every request has a goroutine of its own.
func Handle[Request any](n *Node, kind string, handle func(Request) (Body, error)) {
	n.handlers[kind] = func(m message) (Body, error) {
		var request Request
		if err := m.decode(&request); err != nil {
			return nil, err
		}
		return handle(request)
	}
}

// Serve hands out messages until the input ends.
func (n *Node) Serve() {
	for {
		m := n.receive()
		if m.Body.InReplyTo == 0 {
			go n.answer(m)
		} else if caller := n.takeCall(m.Body.InReplyTo); caller != nil {
			caller <- m
		}
	}
}

// Call sends a request, and decodes its reply into `reply` unless that is nil.
func (n *Node) Call(dest, kind string, request Body, reply any) error {
	replies := make(chan message, 1)
	n.mutex.Lock()
	n.lastID++
	id := n.lastID
	n.calls[id] = replies
	n.mutex.Unlock()

	n.send(dest, Body{"type": kind, "msg_id": id}, request)
	timer := time.NewTimer(callTimeout)
	defer timer.Stop()
	select {
	case <-timer.C:
		n.takeCall(id)
		return Timeout
	case m := <-replies:
		if m.Body.Type == "error" {
			return m.Body.Code
		} else if reply == nil {
			return nil
		}
		return m.decode(reply)
	}
}

func (n *Node) takeCall(id int) chan message {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	defer delete(n.calls, id)
	return n.calls[id]
}

func (n *Node) answer(m message) {
	fields, err := Body{}, error(NotSupported)
	if handle := n.handlers[m.Body.Type]; handle != nil {
		fields, err = handle(m)
	}
	if err != nil {
		code := Crash
		if !errors.As(err, &code) {
			log.Printf("%s from %s: %v", m.Body.Type, m.Src, err)
		}
		fields = Body{"type": "error", "code": code}
	}
	n.send(m.Src, Body{"type": m.Body.Type + "_ok", "in_reply_to": m.Body.ID}, fields)
}

func (n *Node) send(dest string, body, fields Body) {
	maps.Copy(body, fields)
	n.mutex.Lock()
	defer n.mutex.Unlock()
	err := json.NewEncoder(os.Stdout).Encode(struct {
		Src  string `json:"src"`
		Dest string `json:"dest"`
		Body Body   `json:"body"`
	}{n.ID, dest, body})
	if err != nil {
		log.Fatal(err)
	}
}

func (n *Node) receive() (m message) {
	var err error
	if m.line, err = n.input.ReadBytes('\n'); err != nil {
		os.Exit(0)
	} else if err = json.Unmarshal(m.line, &m); err != nil {
		log.Fatal(err)
	}
	return m
}
