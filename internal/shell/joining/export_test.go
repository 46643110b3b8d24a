package joining

import "github.com/swimguard/memberlist/internal/swim"

func (j *Joiner) SeedFailed(at any, err error) {
	j.notFound(swim.Dial{Kind: swim.DialSeed}, at, err)
}
