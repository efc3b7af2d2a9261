using Coordination.Protocol;

namespace Coordination.Fuzz.Tests.Wire;

internal enum Field
{
    Int,
    Long,
    Bool,

    /// <summary>A boolean that may be omitted at the end of a record.</summary>
    TrailingBool,

    /// <summary>A string for which null is read as empty.</summary>
    Text,

    TextNotNull,

    OptionalText,

    Bytes,
    Texts,
    Acls,
    Infos,
    MultiOperations,
    MultiResults,
    Stat,
}

/// <summary>
/// The protocol's records as lists of fields, written from the protocol's description and not from the codec. The fuzzer uses them to split
/// frames and to validate the codec's results.
/// </summary>
internal static class Schema
{
    public static readonly Field[] ConnectRequest = [Field.Int, Field.Long, Field.Int, Field.Long, Field.Bytes, Field.TrailingBool];

    public static readonly Field[] ConnectResponse = [Field.Int, Field.Int, Field.Long, Field.Bytes, Field.TrailingBool];

    /// <summary>The fields after a request's header.</summary>
    public static Field[] OfRequest(OpCode type) => type switch
    {
        OpCode.Create or OpCode.Create2 or OpCode.CreateContainer => [Field.TextNotNull, Field.Bytes, Field.Acls, Field.Int],
        OpCode.CreateTtl => [Field.TextNotNull, Field.Bytes, Field.Acls, Field.Int, Field.Long],
        OpCode.Delete or OpCode.Check or OpCode.CheckWatches => [Field.TextNotNull, Field.Int],
        OpCode.RemoveWatches or OpCode.AddWatch => [Field.Text, Field.Int],
        OpCode.Exists or OpCode.GetData or OpCode.GetChildren or OpCode.GetChildren2 => [Field.TextNotNull, Field.Bool],
        OpCode.SetData => [Field.Text, Field.Bytes, Field.Int],
        OpCode.GetAcl or OpCode.GetAllChildrenNumber => [Field.TextNotNull],
        OpCode.Sync => [Field.Text],
        OpCode.SetAcl => [Field.Text, Field.Acls, Field.Int],
        OpCode.Multi or OpCode.MultiRead => [Field.MultiOperations],
        OpCode.Reconfig => [Field.OptionalText, Field.OptionalText, Field.OptionalText, Field.Long],
        OpCode.Auth => [Field.Int, Field.OptionalText, Field.Bytes],
        OpCode.Sasl => [Field.Bytes],
        OpCode.SetWatches => [Field.Long, Field.Texts, Field.Texts, Field.Texts],
        OpCode.SetWatches2 => [Field.Long, Field.Texts, Field.Texts, Field.Texts, Field.Texts, Field.Texts],
        OpCode.GetEphemerals => [Field.OptionalText],
        _ => [],
    };

    /// <summary>The fields after the header of a successful reply or a notification.</summary>
    public static Field[] OfReply(OpCode type) => type switch
    {
        OpCode.Notification => [Field.Int, Field.Int, Field.Text],
        OpCode.Create or OpCode.Sync => [Field.Text],
        OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl => [Field.Text, Field.Stat],
        OpCode.Exists or OpCode.SetData or OpCode.SetAcl => [Field.Stat],
        OpCode.GetData or OpCode.Reconfig => [Field.Bytes, Field.Stat],
        OpCode.GetAcl => [Field.Acls, Field.Stat],
        OpCode.GetChildren or OpCode.GetEphemerals => [Field.Texts],
        OpCode.GetChildren2 => [Field.Texts, Field.Stat],
        OpCode.Multi or OpCode.MultiRead => [Field.MultiResults],
        OpCode.Sasl => [Field.Bytes],
        OpCode.AddWatch or OpCode.GetAllChildrenNumber => [Field.Int],
        OpCode.WhoAmI => [Field.Infos],
        _ => [],
    };

    /// <summary>The fields of an operation in a multi, or null if the operation is not allowed there.</summary>
    public static Field[]? OfMultiOperation(int type) => (OpCode)type switch
    {
        OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl or OpCode.Delete or OpCode.Check or OpCode.GetData
            or OpCode.GetChildren => OfRequest((OpCode)type),

        // A plain setData accepts a null path, but inside a multi a null path makes the request malformed.
        OpCode.SetData => [Field.TextNotNull, Field.Bytes, Field.Int],
        _ => null,
    };

    /// <summary>The fields of an operation's result in a multi, or null if <paramref name="type"/> is not a valid result type.</summary>
    public static Field[]? OfMultiResult(int type) => (OpCode)type switch
    {
        OpCode.Create => [Field.Text],
        OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl => [Field.Text, Field.Stat],
        OpCode.SetData => [Field.Stat],
        OpCode.Delete or OpCode.Check => [],
        OpCode.GetData => [Field.Bytes, Field.Stat],
        OpCode.GetChildren => [Field.Texts],
        OpCode.Error => [Field.Int],
        _ => null,
    };
}
