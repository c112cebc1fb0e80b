// Delivery to other nodes in batches, through partitions. Sets, counters and registers gossip with it.

package main

import (
	"log"
	"slices"
	"sync"
	"time"

	"example/node/protocol"
)

const batchDelay = 200 * time.Millisecond

// gossip is the request that carries a batch. It may arrive twice, or after a later one.
type gossip[Item any] struct {
	From  string
	Items []Item
}

// outbox holds the items that peers have not acknowledged. It has no timer while it is empty.
type outbox[Item any] struct {
	node   *protocol.Node
	mutex  sync.Mutex
	queues map[string][]Item

	givesUp, clearsAll bool // the bugs of broadcast and g-set
}

func newOutbox[Item any](n *protocol.Node) *outbox[Item] {
	return &outbox[Item]{node: n, queues: map[string][]Item{}}
}

// post queues items for each of the peers. They travel in one batch.
func (o *outbox[Item]) post(peers []string, items ...Item) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	for _, peer := range peers {
		if len(o.queues[peer]) == 0 && len(items) > 0 {
			time.AfterFunc(batchDelay, func() { o.flush(peer) })
		}
		o.queues[peer] = append(o.queues[peer], items...)
	}
}

func (o *outbox[Item]) flush(peer string) {
	o.mutex.Lock()
	batch := slices.Clone(o.queues[peer])
	o.mutex.Unlock()

	err := o.node.Call(peer, "gossip", body{"from": o.node.ID, "items": batch}, nil)
	if err != nil {
		log.Printf("%s has not acknowledged %v", peer, batch)
	}

	o.mutex.Lock()
	defer o.mutex.Unlock()
	switch {
	case err == nil && o.clearsAll:
		// BUG: this also drops what was posted during the call.
		o.queues[peer] = nil
	case err != nil && o.givesUp:
		// BUG: a batch that a partition has swallowed is never sent again.
		fallthrough
	case err == nil:
		o.queues[peer] = o.queues[peer][len(batch):]
	}
	if len(o.queues[peer]) > 0 {
		time.AfterFunc(batchDelay, func() { o.flush(peer) })
	}
}
