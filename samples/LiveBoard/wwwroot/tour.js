// Every server-sent event contains the complete state of the tour. Buttons only send requests; the next event shows the result.
// Any client can write the values shown here, so they are always inserted as text, never as HTML.
import { $, append, listen, saveMotto, seconds, send, serverRoles, setBadge, setText, showList } from './page.js';

// The second click of a double click is ignored, because the button may have another meaning by then.
function setAction(button, isEnabled, method, path) {
  button.disabled = !isEnabled;
  button.onclick = event => event.detail > 1 || send(method, path);
}

// Shows one list item per row, with an element for each of the row's texts.
function showRows(list, tags, rows) {
  const create = () => {
    const item = append(list, 'li');
    tags.forEach(tag => append(item, tag));
    return item;
  };
  showList(list, rows, create, (item, { texts, tone = '' }) => {
    item.dataset.tone = tone;
    texts.forEach((text, index) => setText(item.children[index], text));
  });
}

const showTiles = (list, rows) => showRows(list, ['b', 'span', 'small'], rows);
const latest = (tour, topic) => tour.timeline.find(entry => entry.topic === topic)?.text;

function showLock(tour) {
  const instanceOf = claim => tour.instances.find(instance => instance.id === claim?.id);
  showTiles($('queue'), tour.view.queue.map((claim, position) => {
    const down = instanceOf(claim)?.downMilliseconds;
    if (down)
      return { texts: [claim.id, 'Crashed', `${seconds(down)} ago`], tone: 'bad' };
    return position === 0
      ? { texts: [claim.id, 'Holder', `Token ${claim.token}`], tone: 'good' }
      : { texts: [claim.id, 'Waiting', `Number ${position} in line`] };
  }));

  const [first] = tour.view.queue;
  const holder = instanceOf(first);
  const remark = first && !holder ? ' Kill its process to crash it.' : '';
  setText($('lock-outcome'), holder?.downMilliseconds
    ? `${holder.id} crashed. The servers are waiting for its session to expire…`
    : (latest(tour, 'lock') ?? '') + remark);
  setText($('timeout'), `${tour.sessionSeconds} s`);
  setAction($('crash-holder'), holder?.running, 'DELETE', `/api/instances/${holder?.id}`);
}

function showServers(tour) {
  showTiles($('servers'), tour.servers.map(server => {
    const [role, tone] = serverRoles[server.state];
    return { texts: [`Server ${server.id}`, role, server.address], tone };
  }));
  const leader = tour.servers.find(server => server.state === 'Leading');
  setText($('ensemble-outcome'), latest(tour, 'ensemble') ?? 'Stop the leader to see which server takes over, and how soon.');
  setAction($('stop-leader'), leader && tour.canStopLeader, 'DELETE', `/api/leader/${leader?.id}`);
  setText($('join'), `dotnet run --project samples/LiveBoard -- --connect ${tour.servers[0].address}`);
}

// The instances report separately, so two can briefly claim one role. A card shows a role only if the servers agree.
function lockStatus({ id, running, downMilliseconds }, view) {
  if (!running)
    return downMilliseconds ? ['Crashed', 'bad'] : ['Restarting', 'warn'];
  if (running.board.lock.state === 'Held' && view.queue[0]?.id === id)
    return ['Holds the lock', 'good'];
  return running.board.lock.state === 'Waiting' ? ['Waiting', 'warn'] : ['Running', ''];
}

function electionStatus({ id, running }, view) {
  if (!running)
    return '–';
  const { leads, counted } = running.board.leadership;
  return leads && view.elected?.id === id ? `Elected, counting: ${counted}` : 'On standby';
}

function sessionStatus({ id, running, downMilliseconds }, view) {
  if (downMilliseconds)
    return view.registered.includes(id) ? 'About to expire' : 'Expired';
  return running?.server && running.board.session.state === 'Connected' ? `Connected to server ${running.server}` : 'Connecting…';
}

const lockLabels = { Idle: 'Queue for the lock', Waiting: 'Leave the queue', Held: 'Release the lock' };

function showInstance(card, instance, view) {
  const part = selector => card.querySelector(selector);
  const { id, running } = instance;
  const [status, tone] = lockStatus(instance, view);
  card.id = id;
  card.ariaLabel = id;
  card.dataset.tone = tone;
  setText(part('a'), id);
  if (running)
    part('a').href = running.address;
  else
    part('a').removeAttribute('href');
  setBadge(part('.badge'), status, tone);
  setText(part('.session'), sessionStatus(instance, view));
  setText(part('.election'), electionStatus(instance, view));
  setText(part('.motto'), running ? running.board.motto || 'Not set' : '–');

  const lockState = running?.board.lock.state ?? 'Idle';
  setText(part('.lock'), lockLabels[lockState]);
  setAction(part('.lock'), running, lockState === 'Idle' ? 'POST' : 'DELETE', `/api/instances/${id}/lock`);
  setAction(part('.crash'), running, 'DELETE', `/api/instances/${id}`);
}

function showLink(isUp) {
  document.body.dataset.link = isUp ? 'up' : 'down';
  setText($('link'), isUp ? 'Live' : 'Offline');
  setText($('stale'), isUp ? '' : 'LiveBoard is not responding, so the values may be out of date. The page resumes when it responds.');
  for (const card of document.querySelectorAll('.card'))
    card.disabled = !isUp;
}

const clock = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium', hourCycle: 'h23' });
const addCard = list => list.appendChild($('instance-card').content.firstElementChild.cloneNode(true));

function show(tour) {
  document.querySelector('main').ariaBusy = false;
  showLink(true);
  showLock(tour);
  showServers(tour);
  showList($('instances'), tour.instances, addCard, (card, instance) => showInstance(card, instance, tour.view));
  showList($('registered'), tour.view.registered, list => append(list, 'li'), setText);
  showRows($('timeline'), ['time', 'span'], tour.timeline.map(entry => ({ texts: [clock.format(new Date(entry.at)), entry.text] })));
}

$('motto-form').onsubmit = saveMotto;
listen('/api/tour', show, () => showLink(false));
