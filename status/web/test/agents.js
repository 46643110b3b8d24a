// Real agents on loopback, and a proxy that adds HTTPS.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { createServer as createHTTPSServer } from 'node:https';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { PATIENCE, TOKEN, command, scratch } from './rig.js';

// freeAddresses holds all ports until it has enough, so that they differ.
async function freeAddresses(n) {
  const servers = Array.from({ length: n }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const addresses = servers.map((server) => `127.0.0.1:${server.address().port}`);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return addresses;
}

// until returns the first true value of read.
export async function until(what, read) {
  for (const deadline = Date.now() + PATIENCE; Date.now() < deadline; await setTimeout(100)) {
    const value = await read();
    if (value) return value;
  }
  throw new Error(`waited in vain until ${what}`);
}

// Stopping is left to the suites, unless the process ends first.
const children = new Set();
process.prependListener('exit', () => children.forEach((child) => child.kill('SIGKILL')));

// agents starts an agent for each name. The first one serves the page. flags has further flags by name.
export async function agents(names, flags = {}, token = TOKEN) {
  const [http, ...binds] = await freeAddresses(names.length + 1);
  const tokenFile = join(scratch, 'token');
  writeFileSync(tokenFile, token, { mode: 0o600 });
  const running = new Map();
  const get = (path) => fetch(`http://${http}/${path}`, { headers: { Authorization: `Bearer ${Buffer.from(token).toString('latin1')}` } });
  const cluster = {
    url: `http://${http}/`,
    // read returns an answer of the API, or nothing while the agent is down.
    read: (path) => get(`v1/${path}`).then((answer) => answer.json(), () => {}),
    // shows waits until the first agent lists a member in this state, and returns the member.
    shows: (name, state) => until(`${name} is ${state}`, async () => (await cluster.read('members'))?.find?.((m) => m.name === name && m.state === state)),
    async start(name) {
      const page = name === names[0] ? ['-http', http, '-token-file', tokenFile] : [];
      const args = ['agent', '-name', name, '-bind', binds[names.indexOf(name)], '-join', binds.join(), '-socket', 'off', '-log', 'off', ...page, ...(flags[name] ?? [])];
      running.set(name, spawn(command(), args, { stdio: ['ignore', 'ignore', 'inherit'] }));
      children.add(running.get(name));
      await cluster.shows(name, 'alive');
    },
    async end(name, signal = 'SIGKILL') {
      running.get(name).kill(signal);
      await once(running.get(name), 'exit');
      running.delete(name);
    },
    // crash kills agents at once, and returns the entry of the first when it has failed. Only the idle connections of
    // crash detection tell a crash from silence, so it first waits for them: one to and one from two other members.
    async crash(name, ...others) {
      const connected = `\nmemberlist_wires ${2 * Math.min(2, running.size - 1)}\n`;
      await until('the idle connections are open', async () => (await (await get('metrics')).text()).includes(connected));
      await Promise.all([name, ...others].map((name) => cluster.end(name)));
      return cluster.shows(name, 'failed');
    },
    stop: () => running.forEach((child) => child.kill('SIGKILL')),
  };
  for (const name of names) await cluster.start(name);
  return cluster;
}

// behindHTTPS serves a cluster's page over HTTPS under the path /cluster/. The certificate is self-signed.
export async function behindHTTPS(cluster) {
  const newKey = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', '-'];
  const pem = execFileSync('openssl', ['req', '-x509', ...newKey, '-subj', '/CN=127.0.0.1'], { stdio: 'pipe' });
  const proxy = createHTTPSServer({ key: pem, cert: pem }, (asked, answer) => {
    const headers = { ...asked.headers, host: new URL(cluster.url).host }; // as nginx does by default
    const passed = request(cluster.url + asked.url.replace('/cluster/', ''), { method: asked.method, headers }, (got) => {
      answer.writeHead(got.statusCode, got.headers).flushHeaders();
      got.pipe(answer);
    });
    passed.on('error', () => (answer.headersSent ? answer.destroy() : answer.writeHead(502).end('<h1>502 Bad Gateway</h1>')));
    answer.on('close', () => passed.destroy());
    asked.pipe(passed);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const stop = () => {
    proxy.close();
    cluster.stop();
  };
  return { ...cluster, url: `https://127.0.0.1:${proxy.address().port}/cluster/`, stop };
}
