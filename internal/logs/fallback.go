package logs

import (
	"io"
	"os"
)

// Fallback is a LogOutput that is only a default, not the program's choice. The program may still
// set Logger or Slog, which then replace it.
type Fallback func(line []byte)

func (f Fallback) Write(line []byte) (int, error) {
	f(line)
	return len(line), nil
}

// IsChosen reports whether the program has set this LogOutput itself: it is neither nil nor a
// Fallback.
func IsChosen(output io.Writer) bool {
	_, isFallback := output.(Fallback)
	return output != nil && !isFallback
}

// OrFallback returns the LogOutput for a layer such as serf. That is output, unless output is the
// default (nil or standard error) and the LogOutput of the layer below is a Fallback.
func OrFallback(output, below io.Writer) io.Writer {
	isDefault := output == nil || output == io.Writer(os.Stderr)
	if fallback, ok := below.(Fallback); ok && isDefault {
		return fallback
	}
	return output
}
