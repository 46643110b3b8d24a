package hooks

import (
	"encoding/json"
	"regexp"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/version"
)

// object is a JSON object.
type object = map[string]any

// Slack and Discord limit a message by characters. Applying the same numbers to bytes is always
// safe.
const (
	maxSlackText   = 3000 // for one section block
	maxDiscordText = 2000
)

// slackInterval is the time between two messages that Slack's rate limit requires. Slack may accept
// a message that comes sooner, and never show it.
const slackInterval = time.Second

// discordUserAgent returns a User-Agent in the format that Discord requires. Discord may block
// requests with another format.
func discordUserAgent() string {
	return "DiscordBot (https://github.com/swimguard/memberlist, " + version.String() + ")"
}

var (
	// slackEscaper keeps Slack from interpreting text between < and > as a mention or a link.
	slackEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
	cutEntity    = regexp.MustCompile(`&\w*…$`)
)

// slackBody returns the message for a Slack incoming webhook. It has the text twice: Slack shows
// "blocks" in the channel, and "text" in notifications.
func slackBody(e *Event) ([]byte, error) {
	text := cutEntity.ReplaceAllString(shorten(slackEscaper.Replace(e.summary()), maxSlackText), "…")
	return json.Marshal(object{
		"text": text, "mrkdwn": false, "unfurl_links": false, "unfurl_media": false,
		"blocks": []object{{"type": "section", "text": object{"type": "plain_text", "text": text, "emoji": false}}},
	})
}

// discordBody returns the message for a Discord webhook. The text is in a code block, because
// Discord interprets all other text as Markdown.
func discordBody(e *Event) ([]byte, error) {
	const begin, end = "```\n", "\n```"
	text := shorten(strings.ReplaceAll(e.summary(), "`", `\x60`), maxDiscordText-len(begin+end))
	return json.Marshal(object{"content": begin + text + end, "allowed_mentions": object{"parse": []string{}}})
}
