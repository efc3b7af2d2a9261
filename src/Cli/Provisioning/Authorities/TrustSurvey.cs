using System.Text.Json;

namespace Coordination.Cli.Authorities;

/// <summary>What the running members trust, and who is connected to them.</summary>
/// <param name="Unknown">A sentence for each member that gave no report.</param>
internal sealed record TrustSurvey(IReadOnlyList<MemberTrust> Members, IReadOnlyList<string> Unknown)
{
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromMinutes(1);

    public IEnumerable<ConnectionGroup> Clients => Members.SelectMany(static member => member.Clients);

    /// <summary>Asks every member over a new connection, so that each answer also proves that the member accepts the caller's certificate.</summary>
    public static async Task<TrustSurvey> ReadAsync(Connection connection, CancellationToken cancellationToken)
    {
        IReadOnlyList<Uri> urls = await connection.RequireAdminUrlsAsync(cancellationToken);
        using HttpClient http = await connection.CreateAdminClientAsync(cancellationToken);
        (MemberTrust? Member, string? Problem)[] answers = await Task.WhenAll(urls.Select(AskAsync));
        MemberTrust[] members = [.. answers.Select(static answer => answer.Member).OfType<MemberTrust>().DistinctBy(static member => member.ServerId)];
        string[] problems = [.. answers.Select(static answer => answer.Problem).OfType<string>()];
        long[] missing = [.. members.SelectMany(static member => member.Members).Distinct().Where(id => !members.Any(member => member.ServerId == id))];

        // If every member has answered, a silent address belongs to a former member.
        if (members.Length > 0 && missing.Length == 0)
            return new(members, []);
        return new(members, missing.Length > problems.Length
            ? [.. problems, $"Cannot check member {string.Join(", ", missing)}. Name every member's AdminServer in --admin or the context."]
            : problems);

        async Task<(MemberTrust?, string?)> AskAsync(Uri url)
        {
            try
            {
                using JsonDocument reply = await SendAsync(http, HttpMethod.Get, url, "trust", cancellationToken);
                return (reply.Deserialize(TrustJson.Default.MemberTrust)! with { Url = url }, null);
            }
            catch (Exception e) when (e is CliException or JsonException)
            {
                return (null, $"Cannot check {url.Authority}. {e.Message}");
            }
        }
    }

    public static async Task PostAsync(Connection connection, MemberTrust member, string command, CancellationToken cancellationToken)
    {
        using HttpClient http = await connection.CreateAdminClientAsync(cancellationToken);
        (await SendAsync(http, HttpMethod.Post, member.Url!, command, cancellationToken)).Dispose();
    }

    /// <summary>Returns a phrase for each subject, such as <c>CN=orders (2 connections from 10.0.0.5)</c>.</summary>
    public static IEnumerable<string> Describe(IEnumerable<ConnectionGroup> groups) =>
        from subject in groups.GroupBy(static one => one.Subject, StringComparer.Ordinal).OrderBy(static one => one.Key, StringComparer.Ordinal)
        let addresses = string.Join(", ", subject.Select(static one => one.Address).Distinct(StringComparer.Ordinal))
        select $"{subject.Key} ({Formats.Count(subject.Sum(static one => one.Count), "connection")} from {addresses})";

    private static async Task<JsonDocument> SendAsync(HttpClient http, HttpMethod method, Uri url, string command, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(method == HttpMethod.Get ? ReplyTimeout : ChangeTimeout);
        try
        {
            using HttpRequestMessage request = new(method, new Uri(url, $"commands/{command}"));
            using HttpResponseMessage response = await http.SendAsync(request, timeout.Token);
            var reply = JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync(timeout.Token));
            if (reply.RootElement.ValueKind != JsonValueKind.Object || !reply.RootElement.TryGetProperty("error", out JsonElement error))
                throw new JsonException();
            if (error.ValueKind == JsonValueKind.Null)
                return reply;

            bool isApache = error.ToString().StartsWith("Unknown command", StringComparison.Ordinal);
            throw new CliException(ExitCodes.Rejected, isApache ? "It needs to run Coordination." : $"The AdminServer answered: {error}.");
        }
        catch (HttpRequestException e)
        {
            throw new CliException(
                ExitCodes.CannotConnect, $"The member is down, or a certificate was rejected ({e.GetBaseException().Message.TrimEnd('.')}).", e);
        }
        catch (JsonException e)
        {
            throw new CliException(ExitCodes.Rejected, "The reply is not an AdminServer's.", e);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new CliException(ExitCodes.Timeout, "The member did not answer in time.", e);
        }
    }
}
