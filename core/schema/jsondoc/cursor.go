package jsondoc

// Cursor is the rest of a text that is compared with expected pieces, without being parsed.
type Cursor []byte

// Skip reports whether the text continues with a piece, and then moves behind it.
func Skip[T string | []byte](c *Cursor, piece T) bool {
	if len(*c) < len(piece) || string((*c)[:len(piece)]) != string(piece) {
		return false
	}
	*c = (*c)[len(piece):]
	return true
}

// SkipByte is Skip for one byte.
func (c *Cursor) SkipByte(b byte) bool {
	if len(*c) == 0 || (*c)[0] != b {
		return false
	}
	*c = (*c)[1:]
	return true
}

// PlainString returns the content of the next string and moves behind it, if all of it is a PlainPrefix.
func (c *Cursor) PlainString() (content []byte, ok bool) {
	text := *c
	if len(text) == 0 || text[0] != '"' {
		return nil, false
	}
	end := 1 + PlainPrefix(text[1:])
	if end == len(text) || text[end] != '"' {
		return nil, false
	}
	*c = text[end+1:]
	return text[1:end], true
}

// PlainNumber returns the next number and moves behind it, if it is short and has no exponent.
func (c *Cursor) PlainNumber() (text []byte, ok bool) {
	const maxLength = 32
	_, digits, rest := CutInteger(*c)
	if len(digits) > 0 && len(rest) > 0 && rest[0] == '.' {
		digits, rest = cutDigits(rest[1:])
	}
	length := len(*c) - len(rest)
	if len(digits) == 0 || length > maxLength || len(rest) == 0 || rest[0]|0x20 == 'e' {
		return nil, false
	}
	text, *c = (*c)[:length], rest
	return text, true
}
