package replica

// queue is a list of entries in the order in which they were proposed.
type queue struct{ first, last *entry }

func (q *queue) add(e *entry) {
	if q.last == nil {
		q.first = e
	} else {
		q.last.next = e
	}
	q.last = e
}

// join adds the entries of another queue.
func (q *queue) join(other queue) {
	if other.first != nil {
		q.add(other.first)
		q.last = other.last
	}
}
