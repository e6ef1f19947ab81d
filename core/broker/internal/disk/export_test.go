package disk

const StartRoom = startRoom

func (s *Space) Free() (int64, bool) {
	return s.free()
}
