package reconcile

func (r *Reconciler) Leaving() int { return len(r.leaving) }
