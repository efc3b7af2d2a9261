namespace Coordination.Client;

/// <summary>The names of operations in spans, metrics and messages.</summary>
internal static class Operation
{
    /// <summary>A create with a time to live. Metrics count it as a plain create.</summary>
    public const string CreateWithTimeToLive = "create with a time to live";

    public static string OfCreate(CreateOptions options) => options switch
    {
        { TimeToLive: not null } => CreateWithTimeToLive,
        { Kind: CreateKind.Container } => "create container",
        _ => "create",
    };

    public const string GetMany = "get many";

    public const string CountDescendants = "count descendants";

    public const string GetEphemerals = "get ephemerals";

    public const string WhoAmI = "who am i";

    public const string Reconfigure = "reconfigure";
}
