package launch

import "net"

// FreePorts fills a slice with different loopback ports that are not in use.
func FreePorts(ports []int) error {
	for i := range ports {
		listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			return err
		}
		defer listener.Close() // at the end, so that the ports differ
		ports[i] = listener.Addr().(*net.TCPAddr).Port
	}
	return nil
}
