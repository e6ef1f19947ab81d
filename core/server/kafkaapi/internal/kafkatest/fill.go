package kafkatest

import "reflect"

// Fill sets every string of a kmsg value to text, and gives every array two elements.
func Fill(v reflect.Value, text string) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(text)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		Fill(v.Elem(), text)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		Fill(v.Index(0), text)
		Fill(v.Index(1), text)
	case reflect.Struct:
		for _, field := range v.Fields() {
			if field.CanSet() {
				Fill(field, text)
			}
		}
	default:
	}
}
