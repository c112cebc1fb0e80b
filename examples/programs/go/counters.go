// The workloads g-counter, on the service seq-kv, and pn-counter, by gossip.

package main

import (
	"math/rand/v2"
	"sync"

	"example/node/protocol"
)

func serveStoredCounter(n *protocol.Node) {
	numbers := store[int]{n, "seq-kv"}
	protocol.Handle(n, "add", func(request struct{ Delta int }) (body, error) {
		return nil, numbers.update("sum", func(sum int) int { return sum + request.Delta })
	})
	protocol.Handle(n, "read", func(struct{}) (body, error) {
		// seq-kv may show a node the past, but nothing from before that node's last change.
		// BUG, if broken: without this write, the read may be stale however late it comes.
		if !broken {
			if err := numbers.write("fence", rand.IntN(1<<30)); err != nil {
				return nil, err
			}
		}
		sum, _, err := numbers.read("sum")
		return body{"value": sum}, err
	})
}

// tally is what one node has added and subtracted. Both only grow, so the greater of two is the newer.
type tally struct{ Up, Down int }

func serveGossipCounter(n *protocol.Node) {
	var mutex sync.Mutex
	tallies := map[string]tally{}
	out := newOutbox[tally](n)
	protocol.Handle(n, "add", func(request struct{ Delta int }) (body, error) {
		mutex.Lock()
		defer mutex.Unlock()
		own := tallies[n.ID]
		// BUG, if broken: Up can shrink, and then the peers take its old value for the newer.
		if request.Delta >= 0 || broken {
			own.Up += request.Delta
		} else {
			own.Down -= request.Delta
		}
		tallies[n.ID] = own
		out.post(n.Peers, own)
		return nil, nil
	})
	protocol.Handle(n, "gossip", func(g gossip[tally]) (body, error) {
		mutex.Lock()
		defer mutex.Unlock()
		for _, told := range g.Items {
			known := tallies[g.From]
			tallies[g.From] = tally{max(known.Up, told.Up), max(known.Down, told.Down)}
		}
		return nil, nil
	})
	protocol.Handle(n, "read", func(struct{}) (body, error) {
		mutex.Lock()
		defer mutex.Unlock()
		sum := 0
		for _, one := range tallies {
			sum += one.Up - one.Down
		}
		return body{"value": sum}, nil
	})
}
