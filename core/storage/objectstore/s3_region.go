package objectstore

import (
	"net/http"
	"regexp"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
)

var regionName = regexp.MustCompile(`^[\w-]{1,64}$`)

// regionalClient follows a bucket to its region. The library does not do so if a region is configured, or if the store
// responds with a redirect. Only the name of the region is taken from a response, never an address: the library signs
// for the region, and derives the host from it only on AWS.
type regionalClient struct {
	host    string
	options minio.Options
	current atomic.Pointer[region]
}

type region struct {
	name   string // "" if the library determines it
	client *minio.Core
}

func newRegionalClient(host string, options minio.Options) (*regionalClient, error) {
	c := &regionalClient{host: host, options: options}
	_, err := c.switchTo(options.Region)
	return c, err
}

func (c *regionalClient) switchTo(name string) (*minio.Core, error) {
	options := c.options
	options.Region = name
	client, err := minio.NewCore(c.host, &options)
	if err == nil {
		c.current.Store(&region{name, client})
	}
	return client, err
}

// do runs request, and runs it once more if the store refused it as meant for another region. It explains the error.
func (c *regionalClient) do(request func(*minio.Core) error) error {
	used := c.current.Load()
	err := request(used.client)
	switch refusal := minio.ToErrorResponse(err); refusal.StatusCode {
	case http.StatusMovedPermanently, http.StatusTemporaryRedirect, http.StatusBadRequest:
		if refusal.Region != used.name && regionName.MatchString(refusal.Region) {
			var client *minio.Core
			if client, err = c.switchTo(refusal.Region); err == nil {
				err = request(client)
			}
		}
	}
	return explain(err)
}
