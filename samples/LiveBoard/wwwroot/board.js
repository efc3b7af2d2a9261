// Every server-sent event contains the complete state of the board. Buttons only send requests; the next event shows the result.
// Any client can write the values shown here, so they are always inserted as text, never as HTML.
import { $, append, listen, saveMotto, seconds, send, serverRoles, setBadge, setText, showList } from './page.js';

const sessionTones = { Connected: 'good', Connecting: 'warn', Suspended: 'warn', Lost: 'bad', Closed: 'bad' };

// These cards show data from the server, so they are current only while the session is connected.
const sessionCards = ['leader-card', 'lock-card', 'motto-card', 'instances-card'].map($);
const allCards = [...document.querySelectorAll('.card')];

function showQueue(list, entries) {
  showList(list, entries, () => append(list, 'li'), (chip, entry) => {
    setText(chip, entry.id);
    chip.classList.toggle('self', entry.isSelf);
  });
}

// Adds a row with one element per column. The narrow layout shows the labels in place of the table header.
function addRow(body, tags) {
  const row = body.insertRow();
  body.parentElement.querySelectorAll('th').forEach((heading, column) => {
    const cell = row.insertCell();
    cell.dataset.label = heading.textContent;
    append(cell, ...tags[column].split('.'));
  });
  return row;
}

const fieldsOf = row => [...row.cells].map(cell => cell.firstChild);

function showSession(session) {
  setBadge($('session-state'), session.state, sessionTones[session.state]);
  setText($('session-id'), session.id);
  setText($('deadline'), seconds(session.safeForMilliseconds));
  setText($('timeout'), seconds(session.timeoutMilliseconds));
  const percent = session.timeoutMilliseconds ? Math.min(100, 100 * session.safeForMilliseconds / session.timeoutMilliseconds) : 0;
  $('deadline-meter').ariaValueNow = Math.round(percent);
  $('deadline-bar').style.width = `${percent}%`;
  $('deadline-bar').dataset.tone = percent > 35 ? '' : percent > 15 ? 'warn' : 'bad';
}

// The state of this instance and the queue come from separate streams, so they can disagree briefly. The same is true for the lock.
function electionStatus({ leads, participants: [first] }) {
  if (leads)
    return ['This instance is elected', 'good'];
  return first && !first.isSelf ? ['This instance is on standby'] : ['Election in progress', 'warn'];
}

function showElection(election, self) {
  setText($('leader'), election.leads ? self : election.participants[0]?.id ?? 'No instance elected');
  setBadge($('leader-badge'), ...electionStatus(election));
  setText($('leader-work'), election.counted);
  showQueue($('participants'), election.participants);
  $('resign').disabled = !election.leads;
}

function lockStatus({ state, queue: [first] }) {
  if (state === 'Held')
    return ['Held by this instance', 'good'];
  if (state === 'Waiting')
    return ['This instance is waiting', 'warn'];
  if (!first)
    return ['Available'];
  return first.isSelf ? ['Releasing', 'warn'] : ['Held by another instance'];
}

function showLock(lock, self) {
  setText($('holder'), lock.state === 'Held' ? self : lock.queue[0]?.id ?? 'No holder');
  setBadge($('lock-badge'), ...lockStatus(lock));
  showQueue($('waiters'), lock.queue);
  $('take').disabled = lock.state !== 'Idle';
  $('release').disabled = lock.state === 'Idle';
  setText($('release'), lock.state === 'Waiting' ? 'Stop waiting' : 'Release');
}

function showInstances(instances) {
  setBadge($('instance-count'), instances.length);
  showList($('instances'), instances, body => addRow(body, ['span', 'a', 'span']), (row, instance) => {
    const [name, address, since] = fieldsOf(row);
    row.dataset.instance = instance.id;
    setText(name, instance.id);
    name.classList.toggle('self', instance.isSelf);
    setText(since, new Date(instance.since).toLocaleTimeString());
    setText(address, instance.address || 'No address');

    // A registration can contain any URI. Only web addresses become links.
    if (/^https?:\/\//.test(instance.address))
      address.href = instance.address;
    else
      address.removeAttribute('href');
  });
}

function showServers(servers) {
  $('servers-card').hidden = servers.length === 0;
  setBadge($('servers-up'), `${servers.filter(server => server.state !== 'Stopped').length} of ${servers.length} running`);
  const columns = ['span', 'span', 'span.badge', 'span', 'span', 'button.quiet'];
  showList($('servers'), servers, body => addRow(body, columns), (row, server) => {
    const [id, address, role, zxid, clients, button] = fieldsOf(row);
    const isStopped = server.state === 'Stopped';
    row.dataset.server = server.id;
    setText(id, server.id);
    setText(address, server.address);
    setBadge(role, ...serverRoles[server.state]);
    setText(zxid, isStopped ? '–' : server.zxid);
    setText(clients, isStopped ? '–' : server.clients);
    setText(button, isStopped ? 'Restart' : 'Kill');
    button.onclick = () => send(isStopped ? 'POST' : 'DELETE', `/api/servers/${server.id}`);
  });
}

// Marks the given cards as out of date, which also disables their controls, and enables the other cards.
function showStale(cards, notice) {
  for (const card of allCards)
    card.disabled = cards.includes(card);
  for (const card of cards)
    setBadge(card.querySelector('h2 .badge'), 'Last known', 'warn');
  setText($('stale'), notice);
}

let hasData = false;

function show(board) {
  hasData = true;
  document.body.dataset.link = 'up';
  document.querySelector('main').ariaBusy = false;
  document.title = `LiveBoard · ${board.instance}`;
  setText($('link'), 'Live');
  setText($('instance'), board.instance);
  setText($('server'), board.server || 'none');
  showSession(board.session);
  showElection(board.leadership, board.instance);
  showLock(board.lock, board.instance);
  setText($('motto'), board.motto || 'Not set');
  setBadge($('motto-badge'), '');
  showInstances(board.instances);
  showServers(board.servers);
  if (board.session.state === 'Connected')
    showStale([], '');
  else
    showStale(sessionCards, 'This instance is not connected to a server. Dimmed values may be out of date.');
}

function showOffline() {
  document.body.dataset.link = 'down';
  setText($('link'), 'Offline');
  if (hasData)
    showStale(allCards, 'This instance is not responding, so the values may be out of date. The page resumes when it responds.');
  else
    setText($('stale'), 'No data has arrived. Check that this instance is running and can reach a server.');
}

$('resign').onclick = () => send('POST', '/api/resign');
$('take').onclick = () => send('POST', '/api/lock');
$('release').onclick = () => send('DELETE', '/api/lock');
$('motto-form').onsubmit = saveMotto;
listen('/api/board', show, showOffline);
