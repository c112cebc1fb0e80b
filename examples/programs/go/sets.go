// The workloads broadcast and g-set. Their bugs are in outbox.go.

package main

import (
	"slices"
	"sync"

	"example/node/protocol"
)

// set only grows.
type set struct {
	mutex  sync.Mutex
	sorted []int
}

// add returns those of the items that are new.
func (s *set) add(items ...int) (added []int) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for _, item := range items {
		if place, found := slices.BinarySearch(s.sorted, item); !found {
			s.sorted = slices.Insert(s.sorted, place, item)
			added = append(added, item)
		}
	}
	return added
}

func (s *set) list() []int {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return append([]int{}, s.sorted...)
}

// serveBroadcast relays through a star: the first node passes on to all others what any of them tells it.
func serveBroadcast(n *protocol.Node) {
	var seen set
	out := newOutbox[int](n)
	out.givesUp = broken
	neighbours := n.Peers
	if n.Index > 0 {
		neighbours = n.Peers[:1]
	}
	relay := func(from string, messages ...int) (body, error) {
		others := slices.DeleteFunc(slices.Clone(neighbours), func(peer string) bool { return peer == from })
		out.post(others, seen.add(messages...)...)
		return nil, nil
	}
	// The topology is only a suggestion, and a star needs fewer messages.
	protocol.Handle(n, "topology", func(struct{}) (body, error) { return nil, nil })
	protocol.Handle(n, "broadcast", func(r struct{ Message int }) (body, error) { return relay(n.ID, r.Message) })
	protocol.Handle(n, "gossip", func(g gossip[int]) (body, error) { return relay(g.From, g.Items...) })
	protocol.Handle(n, "read", func(struct{}) (body, error) { return body{"messages": seen.list()}, nil })
}

// serveSet sends each new element straight to all other nodes.
func serveSet(n *protocol.Node) {
	var elements set
	out := newOutbox[int](n)
	out.clearsAll = broken
	protocol.Handle(n, "add", func(request struct{ Element int }) (body, error) {
		out.post(n.Peers, elements.add(request.Element)...)
		return nil, nil
	})
	protocol.Handle(n, "gossip", func(g gossip[int]) (body, error) {
		elements.add(g.Items...)
		return nil, nil
	})
	protocol.Handle(n, "read", func(struct{}) (body, error) { return body{"value": elements.list()}, nil })
}
