// Package supervise runs keyed background tasks, paces their retries and tracks their failures.
package supervise

import (
	"context"
	"slices"
	"sync"
)

// Group runs at most one task per key at a time. T is the state of a task. The zero value is an empty group.
//
// One goroutine owns the group and calls Start, Retain, Current and Wait. Any goroutine may call Running and AllRunning.
type Group[K comparable, T any] struct {
	current    map[K]*task[T] // the tasks that were not stopped, even if they have returned
	goroutines sync.WaitGroup

	mu     sync.Mutex       // guards queues
	queues map[K][]*task[T] // the tasks that have not returned; the first one runs and the others wait
}

type task[T any] struct {
	state T
	stop  context.CancelFunc
	done  chan struct{}
}

// Start stops the current task of a key, and calls run when all earlier tasks of that key have returned. It does not wait.
// run is called exactly once, even if its context has ended by then.
func (g *Group[K, T]) Start(ctx context.Context, key K, state T, run func(context.Context)) {
	if old := g.current[key]; old != nil {
		old.stop()
	}
	t := &task[T]{state: state, done: make(chan struct{})}
	ctx, t.stop = context.WithCancel(ctx)
	predecessor := g.enqueue(key, t)
	g.goroutines.Go(func() {
		defer close(t.done)
		if predecessor != nil {
			<-predecessor.done // also after a stop, because the successor waits only for this task
		}
		run(ctx)
		g.dequeue(key)
	})
}

// enqueue makes t the current task of a key, and returns its predecessor or nil.
func (g *Group[K, T]) enqueue(key K, t *task[T]) (predecessor *task[T]) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.current == nil {
		g.current, g.queues = map[K]*task[T]{}, map[K][]*task[T]{}
	}
	queue := g.queues[key]
	if len(queue) > 0 {
		predecessor = queue[len(queue)-1]
	}
	g.current[key], g.queues[key] = t, append(queue, t)
	return predecessor
}

func (g *Group[K, T]) dequeue(key K) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if queue := g.queues[key]; len(queue) > 1 {
		g.queues[key] = slices.Delete(queue, 0, 1)
	} else {
		delete(g.queues, key)
	}
}

// Retain stops the current tasks whose keys keep rejects. It does not wait. No lock is held while keep runs.
func (g *Group[K, T]) Retain(keep func(K) bool) {
	for key, t := range g.current {
		if !keep(key) {
			t.stop()
			delete(g.current, key)
		}
	}
}

// Current returns the newest task of a key, unless Retain has stopped it. The task may be waiting, or may have returned.
func (g *Group[K, T]) Current(key K) (state T, ok bool) {
	if t := g.current[key]; t != nil {
		return t.state, true
	}
	return state, false
}

// Running returns the task that runs for a key. A stopped task counts until it returns.
func (g *Group[K, T]) Running(key K) (state T, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if queue := g.queues[key]; len(queue) > 0 {
		return queue[0].state, true
	}
	return state, false
}

// AllRunning returns the result of Running for all keys, in a new map.
func (g *Group[K, T]) AllRunning() map[K]T {
	g.mu.Lock()
	defer g.mu.Unlock()
	states := make(map[K]T, len(g.queues))
	for key, queue := range g.queues {
		states[key] = queue[0].state
	}
	return states
}

// Wait waits until all tasks have returned. It does not stop them.
func (g *Group[K, T]) Wait() { g.goroutines.Wait() }
