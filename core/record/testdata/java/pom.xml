<!-- The class path of ReadBatches.java: mvn validate dependency:copy-dependencies -DoutputDirectory=DIR -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>wasmill</groupId>
    <artifactId>tests</artifactId>
    <version>1</version>
    <relativePath>../../../../tests</relativePath>
  </parent>
  <artifactId>read-batches</artifactId>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-clients</artifactId>
      <version>4.4.0</version>
    </dependency>
  </dependencies>
</project>
