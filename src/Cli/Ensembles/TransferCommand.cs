using System.CommandLine;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Coordination.Cli.Ensembles;

/// <summary>Moves leadership to another member, through the AdminServer.</summary>
internal sealed partial class TransferCommand : CliCommand
{
    // The server abandons a transfer after syncLimit. This timeout matters only if the server hangs.
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    private readonly Argument<long?> _member = new("member")
    {
        Description = "The id of the new leader. By default, a follower that is ready takes over.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public TransferCommand()
        : base(
            "transfer", "Move leadership to another member, without disconnecting clients.",
            "coordination transfer --context ensemble/context.json", "coordination transfer 2 --admin http://zk1:8080 --user super") =>
                Add(_member);

    public override string Remarks =>
        "The command needs the AdminServer of any member, and an identity that coordination.adminUsers admits, usually the superuser.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        long? target = call.Get(_member);
        IReadOnlyList<Uri> urls = await call.Connection.RequireAdminUrlsAsync(cancellationToken);
        TimeSpan timeout = (await call.Connection.CreateOptionsAsync(cancellationToken)).ConnectTimeout;
        using HttpClient http = await call.Connection.CreateAdminClientAsync(cancellationToken);
        TransferResult answer;
        using (call.Output.Progress("Transferring leadership"))
        {
            Uri url = await ChooseAsync(http, urls, target, timeout, cancellationToken);
            answer = await SendAsync(http, HttpMethod.Post, url,
                target is null ? "transfer_leadership" : Invariant($"transfer_leadership?to={target}"), Limit, cancellationToken);
        }

        if (answer is not { Status: HttpStatusCode.OK, Reply: { Error: null, LeaderId: { } leader } reply })
            throw Failure(answer);

        call.Connection.RecordServing(answer.Url);
        call.Output.Result(
            new { Leader = leader, PreviousLeader = reply.PreviousLeaderId },
            leader == reply.PreviousLeaderId
                ? Invariant($"Member {leader} is already the leader.")
                : Invariant($"Member {leader} is now the leader. It was member {reply.PreviousLeaderId}."));
        return ExitCodes.Success;
    }

    /// <summary>Picks the AdminServer to send the request to, preferring the leader, then the target member, then any voter.</summary>
    private static async Task<Uri> ChooseAsync(
        HttpClient http, IReadOnlyList<Uri> urls, long? target, TimeSpan timeout, CancellationToken cancellationToken)
    {
        TransferResult[] states = await Task.WhenAll(urls.Select(url => SendAsync(http, HttpMethod.Get, url, "zabstate", timeout, cancellationToken)));
        TransferResult? best = states.Where(static state => state.Reply is not null).MaxBy(state =>
            (state.Reply!.Zabstate == "broadcast", state.Reply.IsLeader, target is not null && state.Reply.Myid == target, state.Reply.Voting));
        if (best is null)
            throw new CliException(
                ExitCodes.CannotConnect, $"Cannot reach an AdminServer. {string.Join(' ', states.Select(static state => state.Problem))}");
        if (best.Reply!.Voting)
            return best.Url;

        // An observer cannot transfer leadership, so ask it for the leader's host, and assume that the leader uses the same admin port.
        TransferResult leader = await SendAsync(http, HttpMethod.Get, best.Url, "leader", timeout, cancellationToken);
        return leader.Reply?.LeaderIp is { } host && Uri.CheckHostName(host) != UriHostNameType.Unknown
            ? new UriBuilder(best.Url) { Host = host }.Uri
            : best.Url;
    }

    private static async Task<TransferResult> SendAsync(
        HttpClient http, HttpMethod method, Uri url, string command, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        HttpStatusCode? status = null;
        try
        {
            using var request = new HttpRequestMessage(method, new Uri(url, $"commands/{command}"));
            using HttpResponseMessage response = await http.SendAsync(request, deadline.Token);
            status = response.StatusCode;
            return new(url, status, await response.Content.ReadFromJsonAsync(ReplyJson.Default.Reply, deadline.Token), null);
        }
        catch (Exception e) when (e is HttpRequestException or JsonException or OperationCanceledException
            && !cancellationToken.IsCancellationRequested)
        {
            return new(url, status, null, e switch
            {
                JsonException => Invariant($"{url}: the reply (status {(int?)status}) is not an AdminServer's. Check the port, and http or https."),
                HttpRequestException => $"{url}: {e.GetBaseException().Message.TrimEnd('.')}.",
                _ => $"{url}: no answer within {Formats.Duration(timeout)}.",
            });
        }
    }

    private static CliException Failure(TransferResult answer) => answer switch
    {
        { Status: HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden } => new(
            ExitCodes.AccessDenied,
            "The AdminServer denied the transfer. Use --user or --tls-cert for the superuser, or an identity in coordination.adminUsers."),
        _ when answer.Status is HttpStatusCode.MethodNotAllowed or HttpStatusCode.NotFound
            || answer.Reply?.Error?.StartsWith("Unknown command", StringComparison.Ordinal) == true => new(
            ExitCodes.Rejected,
            $"{answer.Url} cannot transfer leadership. It is an Apache server. Restart the leader instead."),
        { Reply: null } => new(ExitCodes.CannotConnect, $"{answer.Problem} Run 'coordination status' to see which member leads."),
        { Reply: var reply } => new(
            answer.Status == HttpStatusCode.BadRequest ? ExitCodes.Usage : ExitCodes.Rejected,
            $"Cannot transfer leadership. {reply.Error ?? "An election is in progress"}."
            + (reply.LeaderId is { } id ? Invariant($" The leader is member {id}.") : "")),
    };

    private sealed record TransferResult(Uri Url, HttpStatusCode? Status, Reply? Reply, string? Problem);

    /// <summary>The fields of <c>zabstate</c>, <c>leader</c> and <c>transfer_leadership</c> that the command reads.</summary>
    private sealed record Reply(
        string? Error, long? Myid, bool IsLeader, bool Voting, string? Zabstate, string? LeaderIp, long? LeaderId, long? PreviousLeaderId);

    [JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
    [JsonSerializable(typeof(Reply))]
    private sealed partial class ReplyJson : JsonSerializerContext;
}
