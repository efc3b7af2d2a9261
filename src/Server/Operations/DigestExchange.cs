using System.Text;
using Coordination.Protocol;

namespace Coordination.Server.Operations;

/// <summary>
/// The server's side of a DIGEST-MD5 exchange (RFC 2831). The client sends an empty token, the server sends a challenge, the client
/// responds, and the server replies with its own proof.
/// </summary>
/// <param name="nonce">A value that no other exchange uses.</param>
/// <param name="service">
/// The digest URI, as <c>protocol/realm</c>. ZooKeeper uses one fixed URI for clients and another for members.
/// </param>
internal sealed class DigestExchange(SaslUsers users, string nonce, string service = "zookeeper/zk-sasl-md5") : SaslExchange
{
    /// <summary>RFC 2831 requires the client's response to be shorter than this many bytes.</summary>
    private const int MaxToken = 4096;

    private Stage _stage;

    private enum Stage
    {
        Start,
        Challenged,
        Over,
    }

    private string Realm => service[(service.IndexOf('/', StringComparison.Ordinal) + 1)..];

    /// <inheritdoc/>
    public override SaslStep Take(ReadOnlySpan<byte> token)
    {
        Stage stage = _stage;
        _stage = Stage.Over;
        switch (stage)
        {
            case Stage.Start when token.IsEmpty:
                _stage = Stage.Challenged;
                string challenge = $"realm=\"{Realm}\",nonce=\"{nonce}\",charset=utf-8,algorithm=md5-sess";
                return new SaslStep(true, Encoding.ASCII.GetBytes(challenge));
            case Stage.Challenged when token.Length < MaxToken:
                return DigestDirectives.Parse(token) is { } directives ? Verify(directives) : default;
            default:
                return default;
        }
    }

    private SaslStep Verify(Dictionary<string, string> response)
    {
        bool isUtf8 = response.TryGetValue("charset", out string? charset);
        if ((isUtf8 && charset != "utf-8") || !IsOfThisExchange(response))
            return default;
        if (!response.TryGetValue("username", out string? sentUser)
            || !response.TryGetValue("cnonce", out string? clientNonce)
            || !response.TryGetValue("response", out string? proof)
            || clientNonce.Length == 0
            || UserOf(sentUser, isUtf8) is not { } user)
        {
            return default;
        }

        // Compute the proofs even for an unknown user, so that timing does not reveal which users exist.
        string? password = users.PasswordOf(user);
        var proofs = DigestProofs.Compute(
            user, Realm, password ?? nonce, nonce, clientNonce, response["digest-uri"], response.GetValueOrDefault("authzid"));
        return DigestProofs.AreEqual(proofs.Initiator, proof) && password is not null
            ? new SaslStep(true, Encoding.ASCII.GetBytes("rspauth=" + proofs.Acceptor), user)
            : default;
    }

    private bool IsOfThisExchange(Dictionary<string, string> response) =>
        response.TryGetValue("realm", out string? realm) && realm == Realm
        && response.TryGetValue("nonce", out string? sent) && sent == nonce
        && response.TryGetValue("nc", out string? count) && count == DigestProofs.NonceCount
        && response.GetValueOrDefault("qop", DigestProofs.Quality) == DigestProofs.Quality
        && response.TryGetValue("digest-uri", out string? uri) && uri.Equals(service, StringComparison.OrdinalIgnoreCase);

    private static string? UserOf(string sent, bool isUtf8)
    {
        if (!isUtf8)
            return sent;

        try
        {
            return new UTF8Encoding(false, throwOnInvalidBytes: true).GetString(Encoding.Latin1.GetBytes(sent));
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }
}
