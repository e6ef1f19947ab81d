package iceberg

import (
	"fmt"
	"strings"

	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
)

const positionPrefix = "wasmill.position."

func propertyPrefix(stream string) string { return positionPrefix + stream + "." }

func propertyOf(stream string, partition int32) string {
	return fmt.Sprint(propertyPrefix(stream), partition)
}

func hasPosition(properties map[string]string, stream string) bool {
	for name := range properties {
		if strings.HasPrefix(name, propertyPrefix(stream)) {
			return true
		}
	}
	return false
}

func hasOtherPosition(properties map[string]string, stream string) bool {
	for name := range properties {
		if strings.HasPrefix(name, positionPrefix) && !strings.HasPrefix(name, propertyPrefix(stream)) {
			return true
		}
	}
	return false
}

func decodePosition(property, text string) (tablesink.Position, error) {
	return tablesink.DecodePosition("the table property "+property, text)
}
