// A store with a lock, an inlined method and a generic function. The tests know some line numbers.
package main

import "sync"

type Store struct {
	lock  sync.Mutex
	value *int
}

func (store *Store) enter() { store.lock.Lock() }

//go:noinline
func (store *Store) Put(value *int) {
	store.enter()
	store.value = value
	store.lock.Unlock()
}

//go:noinline
func Assign[T any](target *T, value T) { *target = value }

var store Store

func main() {
	store.Put(new(int))
	Assign(new(int), 1)
	Assign(new(string), "one")
}
