// The workload lin-kv, without any service. Each key is a register of CASPaxos: any node proposes a change by
// collecting promises from a majority, applying the change to the newest value among them, and having that accepted.

package main

import (
	"log"
	"math/rand/v2"
	"time"

	"example/node/protocol"
)

const attemptsMax = 3

type proposer struct {
	node     *protocol.Node
	acceptor *acceptor
}

// change returns a register's next value and the client's error. A missing value is nil.
type change func(old any) (any, error)

func servePaxos(n *protocol.Node) {
	p := proposer{n, openAcceptor()}
	for _, phase := range []string{"prepare", "accept"} {
		protocol.Handle(n, phase, func(request proposal) (body, error) {
			v := p.acceptor.vote(phase, request)
			return body{"granted": v.Granted, "promised": v.Promised, "accepted": v.Accepted, "value": v.Value}, nil
		})
	}
	type request struct {
		Key             int
		Value, From, To any
	}
	protocol.Handle(n, "read", func(r request) (body, error) {
		if own := p.acceptor.look(r.Key); broken && own.Value != nil {
			// BUG: this node's own copy may be out of date, or one that no majority ever accepts.
			return body{"value": own.Value}, nil
		}
		value, err := p.propose(r.Key, func(old any) (any, error) {
			if old == nil {
				return nil, protocol.NoSuchKey
			}
			return old, nil
		})
		return body{"value": value}, err
	})
	protocol.Handle(n, "write", func(r request) (body, error) {
		_, err := p.propose(r.Key, func(any) (any, error) { return r.Value, nil })
		return nil, err
	})
	protocol.Handle(n, "cas", func(r request) (body, error) {
		_, err := p.propose(r.Key, func(old any) (any, error) {
			if old == nil {
				return nil, protocol.NoSuchKey
			} else if old != r.From {
				return old, protocol.OtherValue
			}
			return r.To, nil
		})
		return nil, err
	})
}

func (p proposer) propose(key int, apply change) (any, error) {
	rival := 0
	for range attemptsMax {
		// The last two digits of a ballot name its node.
		ballot := (max(rival, p.awaitTurn(key))/100+1)*100 + p.node.Index
		found := p.poll("prepare", proposal{key, ballot, nil})
		if rival = found.Promised; !found.Granted {
			continue
		}
		value, err := apply(found.Value)
		// Even a read needs this round: so far, only a minority may have the value that it has found.
		outcome := p.poll("accept", proposal{key, ballot, value})
		if rival = outcome.Promised; outcome.Granted {
			log.Printf("ballot %d: key %d goes from %v to %v", ballot, key, found.Value, value)
			return value, err
		} else if value != found.Value {
			// A rival may yet adopt the new value, so another attempt could apply the change twice.
			return nil, protocol.Timeout
		}
	}
	return nil, protocol.Unavailable
}

// awaitTurn returns the last ballot that this node knows. It first gives that ballot time to finish, or else proposers
// on slow links would outbid each other for ever.
func (p proposer) awaitTurn(key int) int {
	for wait := 5 * time.Millisecond; ; wait *= 2 {
		if r := p.acceptor.look(key); r.Promised == r.Accepted || wait > 200*time.Millisecond {
			return r.Promised
		}
		time.Sleep(wait + rand.N(wait))
	}
}

// poll asks all acceptors. It returns the newest vote of a majority that grants the request, or else a refusal.
func (p proposer) poll(phase string, request proposal) vote {
	newest := p.acceptor.vote(phase, request)
	if !newest.Granted {
		return newest
	}
	peers := p.node.Peers
	fields := body{"key": request.Key, "ballot": request.Ballot, "value": request.Value}
	votes := make(chan vote, len(peers))
	for _, peer := range peers {
		go func() {
			var v vote
			if p.node.Call(peer, phase, fields, &v) != nil {
				v = vote{}
			}
			votes <- v
		}()
	}
	for missing, spare := (len(peers)+1)/2, len(peers)/2; missing > 0; {
		if v := <-votes; v.Granted {
			missing--
			if v.Accepted > newest.Accepted {
				newest = v
			}
		} else if spare--; spare < 0 || v.Promised > request.Ballot {
			return v
		}
	}
	return newest
}
