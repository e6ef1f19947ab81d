package wire

// MaxSignedBodyBytes is the largest body that the budget of a signed route can ever hold.
func (c *Call) MaxSignedBodyBytes() int {
	return min(c.Limits.MaxBodyBytes, c.s.opts.Admission.MaxWebhookBytes)
}
