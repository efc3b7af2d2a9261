namespace Coordination.Recipes;

/// <summary>Specifies how znodes map to configuration keys.</summary>
public enum ConfigurationLayout
{
    /// <summary>
    /// Each znode is one key. Its path relative to the root is the key (<c>a/b</c> becomes <c>a:b</c>), and its data is the value as UTF-8
    /// text. A byte-order mark and gzip compression are recognized. An empty znode that has children does not produce a key.
    /// </summary>
    KeyPerZnode,

    /// <summary>The root znode contains one JSON document, which is flattened in the same way as by the JSON file provider.</summary>
    JsonDocument,

    /// <summary>The layout of Spring Cloud Zookeeper Config, for sharing settings with Java services.</summary>
    /// <remarks>
    /// Settings are read from these children of the root, with later ones overriding earlier ones: <c>application</c>,
    /// <c>application,&lt;profile&gt;</c>, <c>&lt;name&gt;</c> and <c>&lt;name&gt;,&lt;profile&gt;</c>. Both <c>/</c> and <c>.</c> separate
    /// key segments. A znode that has data is a value, even if it also has children. An empty znode without children is an empty string.
    /// </remarks>
    SpringCloud,
}
