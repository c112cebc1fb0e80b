package main

// This file owns the requests for which clients wait at this node.

import (
	"errors"
	"fmt"

	"../shim"
	"go.etcd.io/etcd/raft"
)

// clients holds the latest request of each client. It has given up on any earlier one.
type clients map[string]*pending

type pending struct {
	request shim.Message
	context string // Of a read by ReadIndex. No other read in the cluster has the same.
	index   uint64 // What must be applied before that read is served, or 0 until the library has said so.
}

func (c clients) accept(node *raft.RawNode, request shim.Message) {
	if node.BasicStatus().Lead == raft.None {
		shim.Refuse(request, shim.Unavailable, errors.New("no leader"))
	} else if request.Body.Type == "read" && !*logReads {
		context := fmt.Sprintf("%s#%d", request.Src, request.Body.ID)
		c[request.Src] = &pending{request: request, context: context}
		node.ReadIndex([]byte(context))
	} else if err := node.Propose(shim.Encode(request)); err != nil {
		shim.Refuse(request, shim.Unavailable, err)
	} else {
		c[request.Src] = &pending{request: request}
	}
}

// answer replies to a request if its client waits for it here.
func (c clients) answer(request shim.Message, reply shim.Body) {
	if waiting := c[request.Src]; waiting != nil && waiting.request.Body.ID == request.Body.ID {
		delete(c, request.Src)
		shim.Reply(request, reply)
	}
}

func (c clients) serveReads(confirmed []raft.ReadState, machine *shim.Machine) {
	for _, waiting := range c {
		for _, read := range confirmed {
			if string(read.RequestCtx) == waiting.context {
				waiting.index = read.Index
			}
		}
		if waiting.index != 0 && waiting.index <= machine.Index {
			c.answer(waiting.request, machine.Execute(waiting.request.Body))
		}
	}
}
