using System.Text;
using Coordination.Protocol;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Clients;

/// <content>Sends reconfigurations and checks the member lists that servers return.</content>
internal sealed partial class SimulatedClient
{
    private const string MembersPath = "/zookeeper/config";

    /// <summary>The credentials that permit reconfiguration.</summary>
    public static ReadOnlySpan<byte> Operator => "operator:secret"u8;

    /// <summary>A reconfiguration that the client requests repeatedly.</summary>
    public MemberChange? Wanted { get; set; }

    private MemberHistory Members => _world.Rules.Members;

    private void ProveToBeOperator()
    {
        if (_world.Plan.Reconfigures)
            Send(new RequestHeader(WellKnownXid.Auth, OpCode.Auth), new AuthPacket(0, "digest", Operator.ToArray()));
    }

    private void ChangeMembers()
    {
        // The final checks need a stable membership.
        if (_world.Faults.IsOver || !_world.Plan.Reconfigures)
            return;

        long expected = _chance.Below(20) switch { 0 => 1, < 6 => Members.Present.Since.Value is not 0 and var known ? known : -1, _ => -1 };
        Write(NewRequest(OpCode.Reconfig, MembersPath, change: DrawChange() with { Expected = expected }));
    }

    private void AskForWanted()
    {
        if (Wanted is { } change && !_sent.Any(static request => request.Change is not null))
            Write(NewRequest(OpCode.Reconfig, MembersPath, change: change));
    }

    private MemberChange DrawChange()
    {
        MemberList present = Members.Present;
        long sid = _chance.Happens(200) && _world.Leader is { } leader ? leader.Sid : 1 + _chance.Below(_world.Servers.Length);
        QuorumRole role = _chance.Happens(700) ? QuorumRole.Participant : QuorumRole.Observer;
        bool isFew = present.Voters.Length < 3 && _chance.Happens(800);
        switch (_chance.Below(10))
        {
            case 0:
                // Replace the whole member list, with random roles.
                QuorumRole AnyRole() => isFew || _chance.Happens(700) ? QuorumRole.Participant : QuorumRole.Observer;
                var chosen = _world.Servers.Where(_ => isFew || _chance.Happens(700)).Select(server => (server.Sid, AnyRole()));
                return new MemberChange([.. chosen], [], ReplacesAll: true, -1);
            case < 5 when !isFew && present.RoleOf(sid) is not null:
                return new MemberChange([], [sid], ReplacesAll: false, -1);
            case 5 when !isFew:
                // Swap one member for another.
                return new MemberChange([(1 + _chance.Below(_world.Servers.Length), role)], [sid], ReplacesAll: false, -1);
            default:
                return new MemberChange([(sid, isFew ? QuorumRole.Participant : role)], [], ReplacesAll: false, -1);
        }
    }

    private static ReconfigRequest ToRequest(MemberChange change)
    {
        string joining = string.Join(',', change.Joining.Select(
            static member => $"server.{member.Sid}={Ensemble.SimulatedWorld.MemberOf(member.Sid, member.Role)}"));
        return change.ReplacesAll
            ? new ReconfigRequest(null, null, joining, change.Expected)
            : new ReconfigRequest(joining, string.Join(',', change.Leaving), null, change.Expected);
    }

    /// <summary>Checks that the returned member list is the one in effect at the response's zxid.</summary>
    private void CheckMembers(Request request, long zxid, ref JuteReader reader)
    {
        string text = Encoding.UTF8.GetString(reader.ReadBuffer() ?? []);
        MemberList expected = Members.At(zxid);
        MemberList shown = MemberList.Of(QuorumConfiguration.Parse(text));

        // The first leader assigns a version to the initial member list without a transaction.
        bool isSame = shown.HasSameMembers(expected) && (shown.Since == expected.Since || (expected.Since == Zxid.Zero && shown.Since.Counter == 0));
        if (!isSame)
            throw new ViolationException("D2", $"{request} at {new Zxid(zxid)} is shown {shown}, and the members are {expected}");
        _world.Probes.Hit("members-shown");
    }
}
