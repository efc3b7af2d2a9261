using System.Text;

namespace Coordination.Protocol.Tests;

public sealed class DigestInitiatorTests
{
    private const string ClientNonce = "8/MO0d9T7vgGxtnyB1TjXbbGdiW+mJpcpy7Ss0a5";

    private static readonly byte[] Challenge = [.. "realm=\"zk-quorum-sasl-md5\",nonce=\"bm9uY2U=\",charset=utf-8,algorithm=md5-sess"u8];

    [Fact]
    public void DIGEST_MD5_response_matches_the_one_captured_from_Apache() =>
        Assert.Equal(
            "charset=utf-8,username=\"peer\",realm=\"zk-quorum-sasl-md5\",nonce=\"bm9uY2U=\",nc=00000001,"
            + $"cnonce=\"{ClientNonce}\",digest-uri=\"zookeeper-quorum/zk-quorum-sasl-md5\",maxbuf=65536,"
            + "response=615401595778fc846053a6c5e8c35b3b,qop=auth,authzid=\"peer\"",
            Encoding.ASCII.GetString(Initiator("peer").Respond(Challenge)!));

    [Fact]
    public void DIGEST_MD5_hashes_match_the_example_in_RFC_2831() =>
        Assert.Equal(
            new DigestProofs("d388dad90d4bbd760a152321f2143af7", "ea40f60335c427b5527b84dbabcdfffd"),
            DigestProofs.Compute("chris", "elwood.innosoft.com", "secret", "OA6MG9tEQGm2hh", "OA6MHXh6VqTrRk", "imap/elwood.innosoft.com", null));

    [Fact]
    public void Verify_accepts_only_a_server_proof_computed_from_the_same_password()
    {
        DigestInitiator initiator = Initiator("peer");
        Assert.False(initiator.Verify(ProofOf("peer-secret-42")));

        initiator.Respond(Challenge);
        Assert.True(initiator.Verify(ProofOf("peer-secret-42")));
        Assert.False(initiator.Verify(ProofOf("another")));
        Assert.False(initiator.Verify([]));
    }

    [Theory]
    [InlineData("a\"b\\c,d")]
    [InlineData("Zoë")]
    [InlineData("用户")]
    public void User_name_is_quoted_and_sent_as_UTF8(string user)
    {
        Dictionary<string, string> response = DigestDirectives.Parse(Initiator(user).Respond(Challenge))!;
        Assert.Equal(user, Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(response["username"])));
    }

    [Theory]
    [InlineData("")]
    [InlineData("nonce=\"a")]
    [InlineData("algorithm=md5-sess")]
    [InlineData("nonce=\"a\"")]
    [InlineData("nonce=\"a\",nonce=\"b\",algorithm=md5-sess")]
    [InlineData("nonce=\"a\",qop=\"auth-conf\",algorithm=md5-sess")]
    public void Respond_returns_null_for_a_malformed_or_unsupported_challenge(string challenge) =>
        Assert.Null(Initiator("peer").Respond(Encoding.ASCII.GetBytes(challenge)));

    private static DigestInitiator Initiator(string user) => new(user, "peer-secret-42", DigestInitiator.QuorumUri, ClientNonce);

    private static byte[] ProofOf(string password) => Encoding.ASCII.GetBytes(
        "rspauth=" + DigestProofs.Compute("peer", "zk-quorum-sasl-md5", password, "bm9uY2U=", ClientNonce, DigestInitiator.QuorumUri, "peer").Acceptor);
}
